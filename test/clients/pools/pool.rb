# Calls through ActiveRecord's pool, with the manual's database.yml; see README.md.

require 'active_record'
require 'yaml'

PUT = "SELECT quorum.put('calls/ruby', 'x')"

$stdout.sync = true
ActiveRecord::Base.establish_connection(YAML.load_file('database.yml').fetch('quorum'))
pool = ActiveRecord::Base.connection_pool
Array.new(pool.size) { pool.checkout }.each do |connection|
  connection.execute(PUT)
  pool.checkin(connection)
end
puts 'ready'

loop do
  begin
    pool.with_connection { |connection| connection.execute(PUT) }
    puts 'ok'
  rescue StandardError => e
    puts "failed #{e.message.split.join(' ')}"
  end
  sleep 0.2
end
