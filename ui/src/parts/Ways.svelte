<script lang="ts">
  // The map as a table: the same ways with the same numbers.
  import { type Flow, flowState, flowWords } from '../model/flow'
  import type { State } from '../model/state'
  import { rate, share, within } from '../model/words'
  import Table from './Table.svelte'
  import Word from './Word.svelte'

  let { name, ways, none }: { name: string; ways: Flow[]; none: string } = $props()
  const marks: Record<string, State> = { well: 'ok', away: 'warning', failing: 'error', broken: 'unreached' }
</script>

<Table {name} items={ways} {none} first={50}>
  {#snippet head()}
    <th>From</th><th>To</th><th>State</th><th class="number">Requests/s</th><th class="number">Errors</th><th class="number">p99 latency</th>
    <th class="number">Spillover/s</th>
  {/snippet}
  {#snippet row(w)}
    <td class="name">{w.from.name}</td><td class="name">{w.to.name}</td><td><Word of={marks[flowState(w)] ?? 'unknown'} says={flowWords[flowState(w)]} /></td>
    <td class="number">{rate(w.calls)}</td><td class={['number', { bad: w.failing > 0 }]}>{share(w.failing, w.calls)}</td>
    <td class="number">{w.calls > 0 ? within(w.p99) : '–'}</td><td class="number">{rate(w.elsewhere)}</td>
  {/snippet}
</Table>
