<script lang="ts">
  // A node of the service graph. It fills the box that the layout gives it.
  import type { GraphNode } from '../api/types.gen'
  import { errors, health, isTCP, placedName, shortName, total } from '../model/graph'
  import { many, rate } from '../model/words'
  import Icon from './Icon.svelte'
  import Mark from './Mark.svelte'

  let { node, href, selected }: { node: GraphNode; href: string; selected: boolean } = $props()
  const badge = $derived(node.origin ? 'origin' : node.rollout ? `${node.rollout.role} ${node.rollout.weight} %` : '')
  const detail = $derived.by(() => {
    if (node.state === 'error' && node.traffic.failing) return `${errors(node.traffic)} errors`
    if ((node.ready ?? 0) < (node.total ?? 0)) return `${node.ready ?? 0} of ${node.total} ready`
    if (node.kind === 'namespace') return many(node.services ?? 0, 'service')
    return [node.namespace, total(node.traffic) > 0 && `${rate(total(node.traffic))}/s`].filter(Boolean).join(' · ')
  })
</script>

<a {href} class={[node.state, node.kind, { origin: node.origin }]} aria-current={selected || undefined} title={placedName(node)}>
  <span class="icon">
    {#if node.state === 'ok' || node.state === 'idle'}
      <Icon of={node.kind === 'service' && isTCP(node.traffic) ? 'tcp' : node.kind} />
    {:else}
      <Mark of={health[node.state].mark} size={17} />
    {/if}
  </span>
  <b>{shortName(node)}</b>
  <small>{detail}</small>
  {#if badge}<span class="badge">{badge}</span>{/if}
  <span class="unseen">{node.cluster ? `in ${node.cluster}` : ''}: {health[node.state].word}</span>
</a>

<style>
  a {
    --tone: var(--ok);
    position: relative;
    display: grid;
    grid-template-columns: 30px minmax(0, 1fr);
    align-content: center;
    column-gap: 8px;
    height: 100%;
    padding: 0 6px 0 9px;
    border: 1px solid color-mix(in srgb, var(--edge) 45%, var(--card));
    border-radius: 10px;
    background: var(--card);
    box-shadow: 0 1px 3px rgb(16 24 40 / 10%);
    color: var(--text);
    line-height: 1.25;
    text-decoration: none;
  }
  .client {
    --tone: var(--accent);
  }
  .external {
    border-style: dashed;
    border-color: var(--edge);
  }
  .idle,
  .unknown {
    --tone: var(--unknown);
  }
  .warning {
    --tone: var(--warning);
    border-color: var(--tone);
  }
  .error {
    --tone: var(--error);
    border-color: var(--tone);
  }
  .origin {
    background: color-mix(in srgb, var(--tone) 8%, var(--card));
    box-shadow: 0 0 0 1px var(--tone), 0 0 0 7px color-mix(in srgb, var(--tone) 18%, transparent);
  }
  a:hover,
  a[aria-current] {
    border-color: var(--accent);
    box-shadow: 0 0 0 2px var(--accent);
  }
  .icon {
    grid-row: span 2;
    align-self: center;
    display: grid;
    place-items: center;
    height: 30px;
    border-radius: 8px;
    background: color-mix(in srgb, var(--tone) 13%, var(--card));
    color: var(--tone);
  }
  b,
  small {
    overflow: hidden;
    text-overflow: ellipsis;
    white-space: nowrap;
  }
  b {
    font-size: 14px;
    font-weight: 600;
  }
  small {
    font-size: 11.5px;
    color: var(--quiet);
  }
  :is(.error, .warning) small {
    color: var(--tone);
  }
  .badge {
    position: absolute;
    top: -9px;
    right: 8px;
    padding: 1px 7px;
    border-radius: 8px;
    background: var(--accent);
    color: var(--card);
    font-size: 11px;
    font-weight: 600;
  }
  .origin .badge {
    background: var(--tone);
  }
</style>
