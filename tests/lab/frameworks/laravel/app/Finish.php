<?php
namespace App;

class Finish implements \Illuminate\Contracts\Queue\ShouldQueue
{
    public function __construct(private string $text) {}

    public function handle(): void
    {
        \DB::table('notes')->where('text', $this->text)->update(['state' => 'done']);
    }
}
