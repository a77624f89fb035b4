<script lang="ts">
  // What would be if a region or a cluster failed, as the node reckons. Nothing fails for it.
  import { ask } from '../api/client'
  import { Resource } from '../api/resource.svelte'
  import type { Simulation } from '../api/types.gen'
  import { judge, resultOf } from '../model/whatif'
  import { many, rate } from '../model/words'
  import Fresh from '../parts/Fresh.svelte'
  import Mark from '../parts/Mark.svelte'
  import Table from '../parts/Table.svelte'
  import Word from '../parts/Word.svelte'
  import { serviceAddress } from '../model/addresses'

  let { place, question }: { place: string; question: string } = $props()
  let asked = $state(false)
  const reckoned = $derived(new Resource<Simulation>(signal => ask(`/v1/simulation?${new URLSearchParams({ fail: place })}`, { signal }), 15_000))
  $effect(() => (asked ? reckoned.start() : undefined))
  const found = $derived(reckoned.value)
  const judged = $derived(found && judge(found))
</script>

<details ontoggle={event => (asked = event.currentTarget.open)}>
  <summary>{question}</summary>
  {#if asked}
    <Fresh of={reckoned} />
    {#if found && judged}
      <p><Mark of={judged.state} /> {judged.text}</p>
      {#if !found.nodes.majority}<p><Mark of="warning" /> The nodes would lose quorum: writes would fail, but traffic would continue.</p>{/if}
      <Table name="Affected services" items={found.services} none="No service would be affected.">
        {#snippet head()}<th>Service</th><th>Outcome</th><th class="number">Lost/s</th><th>Would be served by</th>{/snippet}
        {#snippet row(s)}
          {const result = $derived(resultOf(s))}
          <td><a href={serviceAddress(s.service)}>{s.service}</a></td><td><Word of={result.state} says={result.text} /></td><td class="number">{rate(s.lost)}</td>
          <td>{s.servers.filter(v => v.ready > 0).slice(0, 4).map(v => `${v.cluster} (${many(v.ready, 'workload')})`).join(', ') || 'none'}</td>
        {/snippet}
      </Table>
    {/if}
  {/if}
</details>
