<script>
  const { data } = $props();
</script>

<p>{data.text}</p>
{#if data.user}<form method="post" action="/write?page={data.name}"><b id="user">{data.user}</b><input name="text" /></form>{/if}
