<script>
  import logo from "$lib/logo.svg";

  const { children } = $props();
</script>

<img src={logo} alt="Shop" />
{#each ["edited", "rare", "deleted", "private", "office"] as name}<a href="/{name}">{name}</a>{/each}
<main>{@render children()}</main>

<style>
  main { color: navy; }
</style>
