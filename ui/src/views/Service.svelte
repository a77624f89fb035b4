<script lang="ts">
  import { ask, Refusal } from '../api/client'
  import { live } from '../api/live.svelte'
  import { Resource } from '../api/resource.svelte'
  import { session } from '../api/session.svelte'
  import type { Calls, Offer, ServiceDetail } from '../api/types.gen'
  import { capacityOf, rowOf, stateOfRow } from '../model/services'
  import { failed, servedBy, uses } from '../model/traffic'
  import { ofTrouble } from '../model/troubles'
  import { list, many, percentile, rate, share, span, within } from '../model/words'
  import Fresh from '../parts/Fresh.svelte'
  import Table from '../parts/Table.svelte'
  import Troubles from '../parts/Troubles.svelte'
  import Word from '../parts/Word.svelte'
  import { at } from '../router.svelte'
  import Explain from './Explain.svelte'
  import GraphCard from './GraphCard.svelte'
  import PoliciesOf from './PoliciesOf.svelte'

  let { namespace, name }: { namespace: string; name: string } = $props()
  const key = $derived(`${namespace}/${name}`)

  /** service has the value null if no cluster exports it. */
  const service = new Resource<ServiceDetail | null>(async signal => {
    try {
      return await ask<ServiceDetail>(`/v1/services/${encodeURIComponent(namespace)}/${encodeURIComponent(name)}`, { signal })
    } catch (error) {
      if (error instanceof Refusal && error.status === 404) return null
      throw error
    }
  }, 5000)
  const calls = new Resource<Calls>(signal => ask(`/v1/calls?${new URLSearchParams({ service: key, window: '1m' })}`, { signal }), 5000)
  $effect(() => service.start())
  $effect(() => calls.start())

  const offers = $derived(service.value?.offers ?? [])
  const state = $derived(service.value ? stateOfRow(rowOf(service.value), live.overview?.nowhere.find(n => n.service === key)) : undefined)
  const seconds = $derived(calls.value?.seconds || 60)
  const callers = $derived((calls.value?.calls ?? []).toSorted((a, b) => failed(b) - failed(a) || uses(b) - uses(a)))
  const refusals = $derived((calls.value?.refusals ?? []).filter(r => r.refused || r.wouldRefuse))
  const silent = $derived((calls.value?.clusters ?? []).filter(c => c.problem))
  const young = $derived((calls.value?.clusters ?? []).filter(c => c.countedSeconds).map(c => c.cluster))

  function gateways(offer: Offer): string {
    const own = service.value?.endpoints.find(e => e.cluster === offer.cluster)?.gateways ?? []
    const bad = own.filter(g => g.badTo.length > 0).length
    return own.length === 0 ? 'none' : bad > 0 ? `${bad} of ${own.length} unreachable from some cluster` : String(own.length)
  }
</script>

<div class="row apart">
  <h1 tabindex="-1">{key}</h1>
  <Fresh of={service} />
</div>
{#if state && service.value}
  <p class="row"><Word of={state.state} says={state.word} /> <span class="quiet">host name <code>{service.value.host}</code></span></p>
{:else if service.value === null}
  <p class="quiet">No cluster exports this service. If it is local to a cluster or external, its traffic is shown below.</p>
{/if}
<Troubles level={2} problems={(live.overview?.problems ?? []).filter(p => `${p.subject}/`.startsWith(`service/${key}/`)).map(ofTrouble)} />

<GraphCard service={key} />

{#if service.value}
  <section class="card">
    <h2>Exporting clusters</h2>
    <Table name="Exporting clusters" items={offers} none="No cluster.">
      {#snippet head()}<th>Cluster</th><th>State</th><th class="number">Ready</th><th>Gateways</th><th>Imported by</th><th class="number">Confirmed</th>{/snippet}
      {#snippet row(offer)}
        {const sum = $derived(capacityOf(offer))}
        {const fares = $derived(offer.stale ? { state: 'silent' as const, word: 'silent: used last' } : stateOfRow(sum))}
        <td><a href={at(['map'], { cluster: offer.cluster })}>{offer.cluster}</a></td>
        <td><Word of={fares.state} says={fares.word} /></td>
        <td class="number">{sum.ready} of {sum.total}</td>
        <td>{gateways(offer)}</td>
        <td>{offer.importedBy.length > 4 ? many(offer.importedBy.length, 'cluster') : offer.importedBy.join(', ') || 'only its own cluster'}</td>
        <td class="number">{span(offer.ageSeconds)} ago</td>
      {/snippet}
    </Table>
  </section>
{/if}

<section class="card">
  <div class="row apart">
    <h2>Clients</h2>
    <Fresh of={calls} />
  </div>
  {#if calls.value}
    {#each silent as c}<p class="quiet">Request metrics are missing from {c.cluster}: {c.problem}</p>{/each}
    {#if young.length > 0}<p class="quiet">Metrics from {list(young, 5)} are too low for the first minute after their agents have started.</p>{/if}
    <Table name="Clients in the last minute" items={callers} none={silent.length > 0 ? 'No requests from the other clusters in the last minute.' : 'No requests in the last minute.'}>
      {#snippet head()}
        <th>Client</th><th>From</th><th>Served by</th><th class="number">Requests/s</th><th class="number">Errors</th><th class="number">Cancelled</th><th class="number">p99 latency</th>
      {/snippet}
      {#snippet row(c)}
        <td title={c.callerIdentity}>{c.caller || 'pods without a sidecar'}</td><td>{c.callerCluster || 'unknown'}</td><td>{servedBy(c)}</td>
        <td class="number">{rate(uses(c) / seconds)}</td><td class={['number', { bad: failed(c) > 0 }]}>{share(failed(c), uses(c))}</td>
        <td class="number">{share(c.cancelled ?? 0, uses(c))}</td>
        <td class="number">{within(percentile(c.latency, 99))}</td>
      {/snippet}
    </Table>
    {#if refusals.length > 0}
      <h3>Denied by policy</h3>
      <Table name="Requests denied by policy" items={refusals}>
        {#snippet head()}<th>Policy</th><th>Cluster</th><th class="number">Denied/s</th><th class="number">Would be denied/s</th>{/snippet}
        {#snippet row(r)}
          <td>{#if r.policy}<a href={at(['policies', 'AuthorizationPolicy', r.policy])}>{r.policy}</a>{:else}no policy allows them{/if}</td>
          <td>{r.cluster}</td><td class="number">{rate((r.refused ?? 0) / seconds)}</td><td class="number">{rate((r.wouldRefuse ?? 0) / seconds)}</td>
        {/snippet}
      </Table>
    {/if}
  {/if}
</section>

{#if !session.readable}
  <Explain service={key} ports={[...new Set(offers.flatMap(o => o.ports.map(p => p.name)))]} />
{/if}
<PoliciesOf {namespace} {name} />
