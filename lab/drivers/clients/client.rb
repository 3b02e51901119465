require "active_record"
require "erb"
require "yaml"

ActiveRecord::Base.establish_connection(YAML.safe_load(ERB.new(File.read("database.yml")).result).fetch("production"))

$stdout.sync = true
puts "ok started"
$stdin.each_line do |line|
  value = ActiveRecord::Relation::QueryAttribute.new("line", line, ActiveRecord::Type::String.new)
  query = Arel::SelectManager.new.project(Arel::Nodes::NamedFunction.new("request", [Arel::Nodes::BindParam.new(value)]))
  # Rails also takes a connection from the pool for each request.
  puts "ok #{ActiveRecord::Base.connection_pool.with_connection { |connection| connection.select_value(query) }}"
rescue StandardError => error
  puts "error #{error.message.inspect}"
end
