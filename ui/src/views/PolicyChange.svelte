<script lang="ts">
  // One write of policies from the change history, and its undo.
  import { ask } from '../api/client'
  import type { PolicyChange } from '../api/types.gen'
  import { writeText } from '../model/text'
  import Confirm from '../parts/Confirm.svelte'
  import Diff from '../parts/Diff.svelte'
  import { edit } from './draft'

  let { change }: { change: PolicyChange } = $props()
  const path = $derived(`/v1/changes/${change.index}`)
  const mostShown = 20
  let opened = $state(false)
  let undone = $state(false)

  async function undo(): Promise<void> {
    await ask(`${path}/undo`, { method: 'POST', headers: { 'Idempotency-Key': crypto.randomUUID() } })
    undone = true
  }
</script>

<details ontoggle={event => (opened = event.currentTarget.open)}>
  <summary class="quiet">Details</summary>
  {#if opened}
    {const by = $derived(change.author)}
    <p class="quiet">Change {change.index} by {by.name}, {by.credential}{by.address ? `, from ${by.address}` : ''}</p>
    {#await ask<PolicyChange>(path) then whole}
      {#each whole.policies.slice(0, mostShown) as p, i (i)}
        {#await Promise.all([writeText(p.before), writeText(p.after)]) then [before, after]}
          <Diff {before} {after} />
          {#if before && change.state === 'superseded'}
            <p><button onclick={() => edit(p.kind, p.name, before)}>Restore the previous version …</button></p>
          {/if}
        {/await}
      {/each}
      {#if whole.policies.length > mostShown}
        <p class="quiet"><code>hanse changes {change.index}</code> shows all {whole.policies.length} policies.</p>
      {/if}
    {:catch error}
      <p class="bad" role="alert">{error.message}</p>
    {/await}
    {#if undone || change.state === 'reverted'}
      <p role="status">The previous versions are in effect again.</p>
    {:else if change.state === 'superseded'}
      <p class="quiet">A policy of this change was edited later.</p>
    {:else}
      <Confirm
        label="Undo change {change.index}"
        name="undo"
        effect="The previous versions apply immediately in all clusters."
        dryRun={{ method: 'POST', path: `${path}/undo` }}
        act={undo}
      />
    {/if}
  {/if}
</details>

<style>
  summary {
    cursor: pointer;
    font-size: 0.8125rem;
  }
</style>
