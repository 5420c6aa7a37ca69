Rails.application.routes.draw do
  get "up" => "rails/health#show"
  match "/" => "notes#index", via: [:get, :post]
end
