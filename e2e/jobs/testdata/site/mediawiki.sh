# This makes a wiki in the current folder with MediaWiki's own installer, and adds the users and pages of a job.
run() {
	script=$1
	shift
	"$ROOT/usr/bin/php8.2" "$ROOT/usr/share/mediawiki/maintenance/$script.php" "$@"
}
run install --confpath . --dbtype sqlite --dbpath "$PWD" --server "http://$SITE" --scriptpath '' --skins Vector --pass "$PASSWORD" Wiki Alice
cat >>LocalSettings.php <<'PHP'
$wgCacheDirectory = __DIR__; // Debian's is below /var
// MediaWiki leaves private pages to extensions, which use this hook.
$wgHooks['getUserPermissionsErrors'][] = function ($title, $user, $action, &$result) {
    if ($title->getText() != 'Private' || $user->getName() == 'Alice') return true;
    $result = 'badaccess-group0';
    return false;
};
PHP
run createAndPromote Bob "$PASSWORD"
for name in home edited rare deleted private office; do echo "[page:$name:1]" >$name.txt; done
echo '[[Edited]] [[Rare]] [[Deleted]] [[Private]] [[Office]]' >>home.txt
run importTextFiles --user Alice ./*.txt
run runJobs
if $CDN; then
	cat >>LocalSettings.php <<'PHP'
$wgUseCdn = true;
$wgCdnServers = @file(__DIR__ . '/purge-at') ?: []; // the node starts after the wiki
PHP
fi
