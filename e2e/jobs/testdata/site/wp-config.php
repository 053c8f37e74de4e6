<?php
// The configuration of WordPress in a job. It has Debian's line for a proxy that ends TLS.
if (($_SERVER['HTTP_X_FORWARDED_PROTO'] ?? '') == 'https') $_SERVER['HTTPS'] = 'on';

define('WP_HOME', (isset($_SERVER['HTTPS']) ? 'https://' : 'http://') . getenv('SITE'));
define('WP_SITEURL', WP_HOME);
define('DB_HOST', getenv('DATABASE'));
define('DB_NAME', 'wordpress');
define('DB_USER', 'root');
define('DB_PASSWORD', '');
define('WPMU_PLUGIN_DIR', getenv('PLUGINS'));
define('DISABLE_WP_CRON', true);
define('WP_HTTP_BLOCK_EXTERNAL', true);
define('WP_ACCESSIBLE_HOSTS', '127.0.0.1');
$table_prefix = 'wp_';
require_once ABSPATH . 'wp-settings.php';
