<?php
Route::any('/', function () {
    if (request()->isMethod('post')) {
        DB::table('notes')->insert(['text' => request('text'), 'state' => 'new']);
        dispatch(new App\Finish(request('text')));
    }
    return 'release 1:'.DB::table('notes')->orderBy('text')->get()->map(fn ($note) => " $note->text=$note->state")->join('');
});
Route::get('/link', fn () => url('/').' '.decrypt(encrypt(app()->environment())));
