class FinishJob < ActiveJob::Base
  def perform(note) = note.update!(state: "done")
end
