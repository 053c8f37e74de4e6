<?php
// PHP's web server runs this for each request. /install makes a site with two posts and two editors.
if ($_SERVER['REQUEST_URI'] == '/ready') exit;
if ($_SERVER['REQUEST_URI'] != '/install') return false;

(new mysqli(getenv('DATABASE'), 'root'))->query('CREATE DATABASE wordpress');
define('WP_INSTALLING', true);
require $_SERVER['DOCUMENT_ROOT'] . '/wp-load.php';
require ABSPATH . 'wp-admin/includes/upgrade.php';
wp_install('Shop', 'admin', 'admin@shop.example', true, '', 'admin');
$wp_rewrite->set_permalink_structure('/%postname%/');
update_option('rewrite_rules', '');
update_option('show_avatars', 0);
update_option('comment_previously_approved', 0);
foreach (['alice', 'bob'] as $name) wp_insert_user(['user_login' => $name, 'user_pass' => $name, 'role' => 'editor']);
foreach ([1, 2] as $n) wp_insert_post(['post_name' => "post-$n", 'post_title' => "Post $n", 'post_content' => 'News.', 'post_status' => 'publish', 'post_author' => 1]);
echo 'installed';
