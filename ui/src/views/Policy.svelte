<script lang="ts">
  // The editor for documents. Nothing is applied that was not tried before, exactly as it is.
  import { ask, Refusal } from '../api/client'
  import { session } from '../api/session.svelte'
  import type { Applied } from '../api/types.gen'
  import { pathOf, type Policy } from '../model/policies'
  import { readText, writeText } from '../model/text'
  import { many } from '../model/words'
  import Confirm from '../parts/Confirm.svelte'
  import Diff from '../parts/Diff.svelte'
  import Effects from '../parts/Effects.svelte'
  import Mark from '../parts/Mark.svelte'
  import { at, go } from '../router.svelte'
  import { draft } from './draft'

  let { kind, name }: { kind: string; name: string } = $props()
  const path = $derived(name && pathOf(kind, name))

  const given = draft.text
  let text = $state(given)
  let tried = $state.raw<{ text: string; outcome: Applied }>()
  let done = $state('')
  let failure = $state('')
  let busy = $state(false)
  const current = $derived(tried?.text === text ? tried.outcome : undefined)
  const changes = $derived(current?.results.filter(r => r.action !== 'unchanged') ?? [])
  const actions = { created: 'would be created', changed: 'would be changed', unchanged: 'is unchanged', deleted: 'would be deleted' }

  const example = 'for example:\nkind: ExportRule\nname: shop-everywhere\nspec: {from: ["*"], namespaces: [shop], to: ["*"]}'

  draft.text = ''
  if (!given) void load()

  async function load(): Promise<void> {
    if (!path) return
    try {
      const found = await ask<Policy>(path)
      text = await writeText({ kind, name, labels: found.labels, spec: found.spec })
    } catch (error) {
      failure = (error as Error).message
    }
  }

  /** send tries or applies the text. A change that somebody else makes after the dry run is a conflict, and nothing is written. */
  async function send(dry: boolean): Promise<void> {
    if (busy || (!dry && !current)) return
    busy = true
    failure = done = ''
    const sent = text
    try {
      const body = { documents: await readText(sent), ...(dry ? {} : { unchangedSince: current!.index }) }
      const headers = dry ? undefined : { 'Idempotency-Key': crypto.randomUUID() }
      const outcome = await ask<Applied>(`/v1/apply${dry ? '?dryRun=true' : ''}`, { method: 'POST', body, headers })
      tried = dry ? { text: sent, outcome } : undefined
      if (!dry) done = `Applied: ${many(outcome.results.filter(r => r.action !== 'unchanged').length, 'change')}, at index ${outcome.index}.`
    } catch (error) {
      failure = (error as Error).message
      if (error instanceof Refusal && error.status === 409) tried = undefined
    }
    busy = false
  }

  async function remove(): Promise<void> {
    await ask(path, { method: 'DELETE', headers: { 'Idempotency-Key': crypto.randomUUID() } })
    go(at(['policies']))
  }
</script>

<div class="row apart">
  <h1 tabindex="-1">{name ? `${kind} ${name}` : 'Create policies'}</h1>
  <a href={at(['policies'])}>All policies</a>
</div>

<section class="card">
  <label class="field">
    Policies in YAML; separate several with ---
    <textarea bind:value={text} placeholder={example} rows={Math.min(30, Math.max(12, text.split('\n').length + 1))} spellcheck="false" autocapitalize="off"></textarea>
  </label>
  {#if failure}<p class="bad" role="alert">{failure}</p>{/if}
  {#if done}<p role="status"><Mark of="ok" /> {done} <a href={at(['federation'])}>Show proxy sync status</a></p>{/if}
  <div class="row">
    <button class={{ main: !current }} disabled={busy || text.trim() === ''} onclick={() => send(true)}>Dry run</button>
    {#if session.may('operator')}
      <button class={{ main: current }} disabled={busy || changes.length === 0} onclick={() => send(false)}>Apply</button>
    {/if}
    <span class="quiet">
      {#if !session.may('operator')}You can do a dry run; applying requires the operator role.
      {:else if !current}A dry run changes nothing, and is required before you apply.{/if}
    </span>
  </div>
</section>

<p class="unseen" role="status">{current ? 'Dry run finished: the changes are shown below' : ''}</p>
{#if current}
  <section class="card" aria-label="What would change">
    <h2>{changes.length === 0 ? 'Nothing would change' : `${many(changes.length, 'policy', 'policies')} would change`}</h2>
    <Effects label="Not judged" effects={current.impact?.notJudged} />
    {#each current.results as r}
      <h3>{r.kind} {r.name} {actions[r.action]}</h3>
      {#each r.warnings ?? [] as warning}<p class="warning"><Mark of="warning" /> <span>{warning}</span></p>{/each}
      {#if r.action !== 'unchanged'}
        {#await Promise.all([writeText(r.before), writeText(r.after)]) then [before, after]}<Diff {before} {after} />{/await}
      {/if}
    {/each}
  </section>
{/if}

{#if path && session.may('operator')}
  <p>
    <Confirm
      label="Delete {kind} {name}"
      {name}
      act={remove}
      dryRun={{ method: 'DELETE', path }}
      effect="The policy stops applying immediately in all clusters. You can undo this on the timeline."
    />
  </p>
{/if}

<style>
  textarea::placeholder {
    color: var(--quiet);
    opacity: 1;
  }
  textarea {
    width: 100%;
    padding: 0.75rem;
    border: 1px solid var(--edge);
    border-radius: 6px;
    background: var(--ground);
    color: var(--text);
    resize: vertical;
  }
  .warning {
    display: flex;
    gap: 0.5rem;
    align-items: flex-start;
  }
</style>
