class NotesController < ActionController::API
  def index
    FinishJob.perform_later(Note.create!(text: params[:text], state: "new")) if request.post?
    render plain: "release 1:" + Note.order(:text).map { |note| " #{note.text}=#{note.state}" }.join
  end
end
