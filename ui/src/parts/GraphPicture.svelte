<script lang="ts">
  // The service graph as a picture: edges in SVG, and above them nodes and labels as links.
  import type { Graph, GraphEdge } from '../api/types.gen'
  import { edgeKey, encryptions, figures, remark, total } from '../model/graph'
  import type { arrange, Layout, Rect } from '../model/graphLayout'
  import GraphNode from './GraphNode.svelte'
  import Icon from './Icon.svelte'
  import Viewport from './Viewport.svelte'

  interface Props {
    graph: Graph
    /** node and to are the selection: a node, or the edge from it to another. */
    node?: string
    to?: string
    address: (node: string, to?: string) => string
  }
  let { graph, node = '', to = '', address }: Props = $props()

  let library = $state<typeof arrange>()
  let failed = $state(false)
  import('../model/graphLayout').then(loaded => (library = loaded.arrange), () => (failed = true))

  let last: Layout | undefined
  const layout = $derived.by(() => {
    last = library?.(graph, last)
    return last
  })
  let pointed = $state('')
  const lit = (e: GraphEdge): boolean => (pointed || !to ? [e.from, e.to].includes(pointed || node) : e.from === node && e.to === to)
  const anyLit = $derived(graph.edges.some(lit))
  const busiest = $derived(Math.max(1, ...graph.edges.map(e => total(e.traffic))))
  const first = $derived(graph.nodes.find(n => n.id === node) ?? graph.nodes.find(n => n.origin) ?? graph.nodes.find(n => n.state === 'error'))
  const tone = (e: GraphEdge): string => (e.state === 'error' || e.state === 'warning' ? e.state : e.detour ? 'detour' : 'plain')
  const box = (r: Rect): string => `left:${r.x}px;top:${r.y}px;width:${r.width}px;height:${r.height}px`
</script>

{#if failed}
  <p class="bad" role="alert">Could not load the graph's layout: reload the page.</p>
{:else if graph.nodes.length === 0}
  <p class="quiet">No services or traffic found.</p>
{:else if layout}
  <Viewport name="Service graph" width={layout.width} height={layout.height} center={layout.nodes.get(first?.id ?? '')}>
    {#each layout.regions as [name, rect] (name)}
      <div class="region" style={box(rect)}><span>region {name}</span></div>
    {/each}
    {#each graph.clusters as c (c.name)}
      {const rect = $derived(layout.clusters.get(c.name))}
      {#if rect}<div class={['cluster', { missing: c.missing, lost: c.lost }]} style={box(rect)}></div>{/if}
    {/each}
    <svg width={layout.width} height={layout.height} aria-hidden="true">
      {#each ['plain', 'detour', 'warning', 'error'] as name (name)}
        <marker id="arrow-{name}" class={name} viewBox="0 0 10 10" refX="9" refY="5" markerWidth="9" markerHeight="9" markerUnits="userSpaceOnUse" orient="auto">
          <path d="M0 .5 10 5 0 9.5Z" />
        </marker>
      {/each}
      {#each graph.edges as e (edgeKey(e))}
        {const { path, direct } = $derived(layout.edges.get(edgeKey(e))!)}
        <a href={address(e.from, e.to)} aria-label={figures(e.traffic)} tabindex="-1"
          class={[tone(e), { dashed: e.detour, lit: lit(e), dim: (anyLit || direct) && !lit(e) }]}>
          <path d={path} class="target" />
          <path d={path} stroke-width={1.1 + (layout.labelled ? 1.4 : 0.5) * Math.sqrt(total(e.traffic) / busiest)} marker-end="url(#arrow-{tone(e)})" />
        </a>
      {/each}
    </svg>
    {#each graph.clusters as c (c.name)}
      {const rect = $derived(layout.clusters.get(c.name))}
      {#if rect}
        <p class="title" style:left="{rect.x + 12}px" style:top="{rect.y}px" style:max-width="{rect.width - 24}px">
          <b>{c.name}</b>
          {#if c.lost}<span class="bad">down or cut off</span>{:else if c.missing}traffic data missing{:else if !layout.regions.has(c.region) && c.region !== c.name}region {c.region}{/if}
        </p>
      {/if}
    {/each}
    {#each graph.edges as e (edgeKey(e))}
      {const at = $derived(layout.edges.get(edgeKey(e))?.label)}
      {#if at && (layout.labelled || (anyLit ? lit(e) : e.state === 'error'))}
        <!-- The keyboard reaches edges through their nodes and the table, which name both ends. -->
        <a href={address(e.from, e.to)} tabindex="-1" aria-hidden="true" class={['label', tone(e), { lit: lit(e) }]} style:left="{at.x}px" style:top="{at.y}px">
          <span title={e.encryption && encryptions[e.encryption]}>
            {#if e.encryption}<Icon of="lock" size={11} filled={e.encryption !== 'partial'} />{/if}{figures(e.traffic)}
          </span>
          {#if remark(e)}<b>{remark(e)}</b>{/if}
        </a>
      {/if}
    {/each}
    <ul>
      {#each graph.nodes as n (n.id)}
        {const [enter, leave] = $derived([() => (pointed = n.id), () => (pointed = '')])}
        <li style={box(layout.nodes.get(n.id)!)} onpointerenter={enter} onpointerleave={leave} onfocusin={enter} onfocusout={leave}>
          <GraphNode node={n} href={address(n.id)} selected={n.id === node && !to} />
        </li>
      {/each}
    </ul>
  </Viewport>
{/if}

<style>
  .region,
  .cluster,
  .title,
  .label,
  li,
  svg {
    position: absolute;
  }
  .region {
    border: 1px dashed var(--edge);
    border-radius: 20px;
  }
  .cluster {
    border: 1px solid color-mix(in srgb, var(--accent) 22%, var(--card));
    border-radius: 14px;
    background: color-mix(in srgb, var(--accent) 5%, var(--card));
  }
  .missing {
    border: 1px dashed var(--edge);
    background: repeating-linear-gradient(135deg, var(--raised) 0 8px, var(--card) 8px 16px);
  }
  .lost {
    border-color: var(--error);
  }
  .title,
  .region span {
    padding: 0 9px;
    border-radius: 11px;
    background: var(--card);
    color: var(--quiet);
    font-size: 12px;
    line-height: 20px;
    white-space: nowrap;
    translate: 0 -50%;
  }
  .region span {
    position: absolute;
    right: 16px;
  }
  .title {
    border: 1px solid color-mix(in srgb, var(--accent) 22%, var(--card));
    overflow: hidden;
    text-overflow: ellipsis;
  }
  .title b {
    color: var(--text);
    font-size: 13px;
    margin-right: 2px;
  }
  .plain {
    --tone: var(--edge);
  }
  .detour {
    --tone: var(--accent);
  }
  .warning {
    --tone: var(--warning);
  }
  .error {
    --tone: var(--error);
  }
  marker path {
    fill: var(--tone);
  }
  svg a {
    fill: none;
    stroke: var(--tone);
    stroke-linejoin: round;
    outline: none;
  }
  .target {
    stroke: transparent;
    stroke-width: 12;
  }
  .dashed :not(.target) {
    stroke-dasharray: 7 5;
  }
  svg .plain:is(.lit, :hover) {
    stroke: var(--text);
  }
  .dim:not(:hover, .error) {
    opacity: 0.2;
  }
  .label {
    display: grid;
    justify-items: center;
    padding: 2px 7px;
    border: 1px solid var(--line);
    border-radius: 10px;
    background: var(--card);
    color: var(--quiet);
    font-size: 11px;
    line-height: 14px;
    text-decoration: none;
    white-space: nowrap;
    translate: -50% -50%;
  }
  .label:is(:not(.plain), .lit, :hover) {
    border-color: var(--tone);
  }
  .label span {
    display: flex;
    align-items: center;
    gap: 3px;
  }
  .label b {
    color: var(--tone);
  }
</style>
