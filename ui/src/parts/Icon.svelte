<script lang="ts">
  // The pictograms of the service graph. Text beside them says the same, so screen readers skip them.
  const paths = {
    service: 'M8 1.6 13.6 4.8v6.4L8 14.4 2.4 11.2V4.8ZM2.6 4.9 8 8l5.4-3.1M8 8v6.2',
    tcp: 'M3 4c0-2.9 10-2.9 10 0S3 6.9 3 4v8c0 2.9 10 2.9 10 0V4M3 8c0 2.9 10 2.9 10 0',
    external: 'M8 1.8a6.2 6.2 0 1 0 0 12.4A6.2 6.2 0 0 0 8 1.8c-3.5 3-3.5 9.4 0 12.4 3.5-3 3.5-9.4 0-12.4M2 8h12',
    client: 'M2 3h12v8H2ZM5.5 14h5M8 11v3',
    ingress: 'M9 2.5h4.5v11H9M2 8h8M7 5l3 3-3 3',
    namespace: 'M2.5 2.5h4v4h-4ZM9.5 2.5h4v4h-4ZM2.5 9.5h4v4h-4ZM9.5 9.5h4v4h-4Z',
    other: 'M3 8h.5M7.75 8h.5M12.5 8h.5',
    lock: 'M3.5 7.5h9v6.5h-9ZM5.5 7.5V5a2.5 2.5 0 0 1 5 0v2.5',
  }
  let { of, size = 16, filled = false }: { of: keyof typeof paths; size?: number; filled?: boolean } = $props()
</script>

<svg viewBox="0 0 16 16" width={size} height={size} aria-hidden="true">
  <path d={paths[of]} />
  {#if filled}<path d="M3.5 7.5h9V14h-9Z" fill="currentcolor" />{/if}
</svg>

<style>
  svg {
    flex: none;
    fill: none;
    stroke: currentcolor;
    stroke-width: 1.4;
    stroke-linecap: round;
    stroke-linejoin: round;
  }
</style>
