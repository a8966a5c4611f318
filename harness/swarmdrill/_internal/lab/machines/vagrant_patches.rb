# Patches that make Vagrant use less processor time. They do not affect the machines.

ENV["VAGRANT_CHECKPOINT_DISABLE"] = "1"

# Vagrant makes a new logger for each action of each machine, and log4r compiles every logger's methods from text: a third
# of the processor time of an `up` (Vagrant 2.3.4). One logger for each name writes the same lines.
module SwarmdrillLoggers
  def new(name, *options)
    (options.empty? && Log4r::Logger[name]) || super
  end
end
Log4r::Logger.singleton_class.prepend(SwarmdrillLoggers)

# A forwarded port accepts connections before sshd listens behind it. Vagrant 2.3.4 polls it without an interval, and
# net-ssh leaves each socket to the garbage collector: a slow boot took a processor, and all of 1,024 open files.
module SwarmdrillHandshakes
  POLL_SECONDS = 0.1

  def initialize(*)
    super
  rescue Net::SSH::Disconnect, SystemCallError
    @socket&.close
    sleep POLL_SECONDS
    raise
  end
end
unless ARGV.include?("destroy")
  require "net/ssh"
  Net::SSH::Transport::Session.prepend(SwarmdrillHandshakes)
end
