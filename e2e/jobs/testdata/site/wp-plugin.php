<?php
// Each page says for whom and in which version it was made. Visitors may comment often.
add_action('wp_footer', function () {
    $who = is_user_logged_in() ? wp_get_current_user()->user_login : 'anybody';
    printf('<p>[%s:%s:%d]</p>', $who, is_singular() ? get_post()->post_name : 'home', $_SERVER['HTTP_TRIAL_VERSION']);
});
add_filter('wp_is_comment_flood', '__return_false', 99);
add_filter('pre_wp_mail', '__return_true');

// Chromium would ask for these at times that vary: it has no font for emojis here, and the site has no icon.
remove_action('wp_head', 'print_emoji_detection_script', 7);
add_action('wp_head', fn () => print('<link rel=icon href="data:,">'));
