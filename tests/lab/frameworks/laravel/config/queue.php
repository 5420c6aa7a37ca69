<?php
return [
    'default' => env('QUEUE_CONNECTION', 'null'),
    'connections' => ['database' => ['driver' => 'database', 'table' => 'jobs', 'queue' => 'default']],
];
