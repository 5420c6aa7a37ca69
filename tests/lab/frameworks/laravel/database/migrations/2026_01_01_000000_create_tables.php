<?php
return new class extends Illuminate\Database\Migrations\Migration {
    public function up(): void
    {
        DB::statement('CREATE TABLE notes (text text, state text)');
        DB::statement('CREATE TABLE jobs (id serial, queue text, payload text, attempts int, reserved_at int, available_at int, created_at int)');
    }
};
