require "bundler/setup"
require "rails"
require "active_record/railtie"
require "action_controller/railtie"
require "active_job/railtie"
Bundler.require

module Notes
  class Application < Rails::Application
    config.load_defaults 7.2
    config.eager_load = true
    config.logger = ActiveSupport::Logger.new($stdout)
    config.active_job.queue_adapter = :sidekiq
    config.active_record.dump_schema_after_migration = false
  end
end
