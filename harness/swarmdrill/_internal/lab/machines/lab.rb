# Helpers of the Vagrantfile: they read the lab's plan, write its SSH configuration, and call `swarmdrill`.

require "fileutils"
require "json"

# The lab's directory and plan, and the `swarmdrill` command. They default to the checkout's.
module SwarmdrillLab
  CHECKOUT = File.expand_path("../../../../..", __dir__)
  STATE = [ENV["SWARMDRILL_STATE_DIR"], ".swarmdrill"].find { |name| !name.to_s.empty? }
  DIRECTORY = ENV["SWARMDRILL_LAB"] || File.join(File.expand_path(STATE, CHECKOUT), "labs", "default")
  COMMAND = ENV["SWARMDRILL_EXECUTABLE"] || File.join(CHECKOUT, ".venv", "bin", "swarmdrill")
  LOCK = Mutex.new

  def self.command(*arguments)
    abort "#{COMMAND} is missing: run `make setup`" unless File.executable?(COMMAND)
    system(COMMAND, *arguments, chdir: CHECKOUT) || abort("swarmdrill #{arguments.join(' ')} failed")
  end

  # The provider requested from Vagrant, if any. Otherwise the harness's settings decide.
  def self.provider
    at = ARGV.index { |word| word.start_with?("--provider") }
    return ENV["VAGRANT_DEFAULT_PROVIDER"] unless at

    ARGV[at].include?("=") ? ARGV[at].split("=", 2).last : ARGV[at + 1]
  end

  def self.isolated?(plan_file)
    File.exist?(plan_file) && JSON.parse(File.read(plan_file))["is_isolated"]
  end

  def self.plan
    file = File.join(DIRECTORY, "lab.json")
    if ARGV.include?("up") && !File.exist?(file)
      command("plan", *("--provider=#{provider}" if provider))
    elsif !ENV["SWARMDRILL_LAB"] && (ARGV & %w[up reload resume]).any? && isolated?(file)
      command("isolate", DIRECTORY) # the firewall does not survive a restart of the host
    end
    plan = File.exist?(file) ? JSON.parse(File.read(file)) : { "nodes" => [] }
    if ARGV.include?("up") && provider && provider != plan["provider"]
      abort "this lab is planned for #{plan['provider']}, not for #{provider}: run `swarmdrill down` first"
    end
    plan
  end

  # Loads the provider's code, and sets Vagrant's environment. Call it outside `Vagrant.configure`, which runs once per machine.
  def self.prepare(plan, names)
    # Only the planned provider's machines: Vagrant boots with the first provider that a machine has.
    load definition(plan) if plan["provider"]
    # Vagrant's Docker client must use the engine that the lab was created on, whatever the caller's environment says.
    ENV["DOCKER_HOST"] = plan["docker_host"] unless plan["docker_host"].to_s.empty?
    # Use the client that setup pinned. The first one in PATH differs between a shell, cron and sudo.
    ENV["PATH"] = [File.expand_path("../../bin", DIRECTORY), ENV["PATH"]].join(File::PATH_SEPARATOR)
    # Discard the addresses of an earlier boot.
    booted(names).each { |name| FileUtils.rm_f(ssh_file(name)) }
  end

  # The file that defines the planned provider's machines. Plans of old versions do not name it.
  def self.definition(plan)
    folder = plan["provider"] == "docker" ? "containers" : plan["provider"]
    named = [plan["definition"], File.join(folder, "machines.rb")].find { |path| !path.to_s.empty? }
    File.expand_path(named, __dir__)
  end

  # Without a plan, defines the machines that `vagrant up` would create, so that other commands say "not created".
  # Vagrant would otherwise look for a provider for its "default" machine, and recommend VirtualBox.
  def self.define_uncreated(config)
    require Vagrant.source_root.join("plugins/providers/docker/provider").to_s
    VagrantPlugins::DockerProvider::Provider.define_singleton_method(:usable?) { |*| true } # no engine is needed
    { "manager" => 3, "worker" => 0 }.each do |role, default|
      count = Integer(ENV["SWARMDRILL_#{role.upcase}S"], exception: false) || default
      (1..count).each { |number| config.vm.define "#{role}#{number}" }
    end
    config.vm.provider(:docker) { |container| container.image = "unplanned.invalid/node" }
  end

  # The machines that `vagrant up` boots: those named on the command line, else all.
  def self.booted(names)
    return [] unless ARGV.include?("up")

    named = names & ARGV
    named.empty? ? names : named
  end

  def self.host_name(plan, node)
    plan.dig("host_names", node["name"]) || node["name"]
  end

  def self.ssh_file(name)
    File.join(DIRECTORY, "ssh", name)
  end

  # Escapes a path for double quotes in the configuration of OpenSSH 8.7 or later, which expands % (ssh_config(5)).
  def self.ssh_quoted(path)
    path.gsub(/["\\]/) { |sign| "\\#{sign}" }.gsub("%", "%%")
  end

  # OpenSSH configuration of one machine, as `vagrant ssh-config` would print it.
  def self.ssh_section(machine)
    info = machine.ssh_info
    <<~CONFIG
      Host #{machine.name}
        HostName #{info[:host]}
        Port #{info[:port]}
        User #{info[:username]}
        IdentityFile "#{ssh_quoted(info[:private_key_path].first)}"
        IdentitiesOnly yes
        UserKnownHostsFile /dev/null
        StrictHostKeyChecking no
        LogLevel ERROR

    CONFIG
  end

  # Machines boot in parallel. The last one finds the SSH files of all the others, and forms the swarm.
  def self.came_up(machine, names)
    LOCK.synchronize do
      FileUtils.mkdir_p(File.dirname(ssh_file("any")))
      File.write(ssh_file(machine.name.to_s), ssh_section(machine))
      files = names.map { |name| ssh_file(name) }
      next unless files.all? { |file| File.exist?(file) }

      File.write(File.join(DIRECTORY, "ssh-config"), files.map { |file| File.read(file) }.join)
      # The harness forms its own swarms, which saves starting another Python.
      command("form", DIRECTORY) unless ENV["SWARMDRILL_LAB"]
    end
  end

  def self.went_away(machine, plan, names)
    LOCK.synchronize do
      FileUtils.rm_f(ssh_file(machine.name.to_s))
      SwarmdrillMachines.went_away(plan, machine.name)
      FileUtils.rm_f(File.join(DIRECTORY, "ssh-config"))
      command("release", DIRECTORY) if names.none? { |name| File.exist?(ssh_file(name)) }
    end
  end
end
