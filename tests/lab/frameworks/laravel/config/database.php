<?php
return [
    'default' => env('DB_CONNECTION', 'mysql'),
    'connections' => ['pgsql' => ['driver' => 'pgsql', 'url' => env('DATABASE_URL')]],
    'migrations' => 'migrations',
];
