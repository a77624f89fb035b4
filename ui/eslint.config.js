// ESLint checks the files that are newer than the baseline of .golangci.yml.
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import js from "@eslint/js";
import svelte from "eslint-plugin-svelte";
import { defineConfig, globalIgnores } from "eslint/config";
import ts from "typescript-eslint";
import { parse } from "yaml";

const cwd = import.meta.dirname;
const baseline = parse(readFileSync(`${cwd}/../.golangci.yml`, "utf8")).issues["new-from-rev"];
const older = execFileSync("git", ["ls-tree", "-r", "--name-only", baseline], { cwd, encoding: "utf8" }).trim().split("\n");

export default defineConfig(globalIgnores(["dist", "test-results", ...older]), js.configs.recommended, {
  files: ["**/*.ts", "**/*.svelte"],
  extends: [ts.configs.recommendedTypeChecked, svelte.configs.recommended],
  languageOptions: { parserOptions: { parser: ts.parser, projectService: true, extraFileExtensions: [".svelte"] } },
  // The compiler reports undefined names, and knows the browser's.
  rules: { "no-undef": "off" },
});
