package dev.mosey.node.gateway.doctor;

import dev.mosey.node.config.Firewalls;
import dev.mosey.policy.doctor.NodeFacts;
import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Reads the settings of systemd-logind and needrestart for the doctor. All methods may block. */
final class SystemSettings {
  /** The directories of logind.conf(5), from the lowest precedence to the highest. */
  private static final List<String> SYSTEMD_DIRECTORIES =
      List.of("usr/lib/systemd", "usr/local/lib/systemd", "run/systemd", "etc/systemd");

  private final Path root;

  /** The root is {@code /} except in tests. */
  SystemSettings(Path root) {
    this.root = root;
  }

  /** Examines the settings that affect this process, which runs as the given user. */
  NodeFacts.SystemDefaults examine(String user, boolean isMultiUser) {
    String cgroup = MachineFiles.read(root.resolve("proc/self/cgroup"));
    boolean hasLogind = Files.isDirectory(root.resolve("run/systemd/seats"));
    boolean stopsAtLogout =
        cgroup.contains("/user@")
            ? !Files.exists(root.resolve("var/lib/systemd/linger").resolve(user))
            : cgroup.contains("/session-")
                && !user.equals("root")
                && logindSwitch("KillUserProcesses", /* defaultValue= */ false);
    // logind spares system accounts, and users who still have a session or linger.
    boolean hasSessionlessJobs =
        isMultiUser
            || (!cgroup.contains("/user.slice/")
                && new MachineFiles(root).localUsers().contains(user));
    return new NodeFacts.SystemDefaults(
        cgroup.contains("/system.slice/mosd.service") && needrestartSelectsService(),
        hasLogind && hasSessionlessJobs && logindSwitch("RemoveIPC", /* defaultValue= */ true),
        hasLogind && stopsAtLogout,
        Firewalls.find(root),
        System.getProperty("mosey.home"));
  }

  /** The settings are Perl code, so any mention of the service counts as an override. */
  private boolean needrestartSelectsService() {
    return Files.exists(root.resolve("usr/sbin/needrestart"))
        && Stream.of("etc/needrestart", "etc/needrestart/conf.d")
            .flatMap(this::configFiles)
            .flatMap(file -> MachineFiles.read(file).lines())
            .noneMatch(line -> line.matches("[^#]*mosd.*"));
  }

  private boolean logindSwitch(String name, boolean defaultValue) {
    // The main file sorts first. A file hides those of the same name in earlier directories.
    Map<String, Path> files = new TreeMap<>();
    for (String directory : SYSTEMD_DIRECTORIES) {
      Path mainFile = root.resolve(directory).resolve("logind.conf");
      if (Files.exists(mainFile)) {
        files.put("", mainFile);
      }
      configFiles(directory + "/logind.conf.d")
          .forEach(file -> files.put(file.getFileName().toString(), file));
    }
    Pattern assignment = Pattern.compile("(?m)^\\h*" + name + "\\h*=\\h*(\\S+)");
    return files.values().stream()
        .flatMap(file -> assignment.matcher(MachineFiles.read(file)).results())
        .map(match -> match.group(1).matches("(?i)1|y|yes|t|true|on"))
        .reduce(defaultValue, (earlier, later) -> later);
  }

  private Stream<Path> configFiles(String directory) {
    File[] files = root.resolve(directory).toFile().listFiles((_, name) -> name.endsWith(".conf"));
    return files == null ? Stream.empty() : Stream.of(files).map(File::toPath);
  }
}
