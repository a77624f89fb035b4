<script lang="ts">
  // What is different between two texts. Signs say what colours do.
  import { diff } from '../model/diff'

  let { before, after }: { before: string; after: string } = $props()
  const lines = $derived(diff(before, after))
  const names = { '+': 'added: ', '-': 'removed: ', ' ': '' }
</script>

<!-- svelte-ignore a11y_no_noninteractive_tabindex -->
<pre tabindex="0" role="region" aria-label="What changes">{#each lines as l}<span class={{ added: l.sign === '+', removed: l.sign === '-' }}><span class="unseen">{names[l.sign]}</span><span aria-hidden="true">{l.sign} </span>{l.text}{'\n'}</span>{/each}</pre>

<style>
  pre {
    margin: 0;
    padding: 0.5rem 0;
    overflow-x: auto;
    border: 1px solid var(--line);
    border-radius: 6px;
    max-height: 30rem;
  }
  pre > span {
    display: block;
    padding: 0 0.75rem;
    min-width: max-content;
    position: relative;
  }
  .added {
    background: var(--added);
  }
  .removed {
    background: var(--removed);
  }
</style>
