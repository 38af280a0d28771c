package dev.mosey.policy.doctor;

import dev.mosey.policy.doctor.Finding.Check;
import dev.mosey.policy.files.ExportRules;
import dev.mosey.policy.owner.InhibitorStatus;
import dev.mosey.protocol.api.FeaturesView;
import dev.mosey.protocol.job.Exports;
import dev.mosey.protocol.job.Resources;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;

/** Checks the features that a machine needs in order to run, limit and save tasks. */
final class MachineChecks {
  /** logind's default of 5 s is enough only for small checkpoints. */
  private static final long SLEEP_DELAY_MIN_MILLIS = 10_000;

  /** The native helper, which does not know the directory, uses the same words. */
  private static final String INSTALL_SETTINGS =
      "run 'sudo libexec/system-settings install' in Mosey's directory";

  private MachineChecks() {}

  static void check(NodeSurvey node, List<NodeSurvey> nodes, List<Finding> findings) {
    if (node.facts().diskFull()) {
      findings.add(
          Check.DIRECTORIES.error(
              node.name(),
              "the disk of the data directory is full",
              "free some space on that disk"));
    }
    if (!node.isHost()) {
      return;
    }
    if (node.facts().noexecDirectory() != null) {
      findings.add(
          Check.DIRECTORIES.error(
              node.name(),
              "work directories are on "
                  + node.facts().noexecDirectory()
                  + ", which is mounted noexec, so programs sent with --in cannot run",
              "run 'sudo mount -o remount,exec "
                  + node.facts().noexecDirectory()
                  + "' and update /etc/fstab"));
    }
    FeaturesView.OfNode features = node.features();
    if (!migratesLive(node)) {
      findings.add(
          Check.CRIU.warning(
              node.name(),
              "live migration is unavailable: " + features.live(),
              Objects.requireNonNullElse(
                      features.liveCure(),
                      "meet the node requirements in docs/reference/live-migration.md")
                  + "; then run 'mosctl restart'"));
    }
    if (features.memoryWhy() != null) {
      findings.add(
          Check.CGROUPS.warning(
              node.name(),
              "memory limits are only polled: " + features.memoryWhy(),
              Objects.requireNonNullElse(
                  features.cgroupFix(), "run the node as a systemd service with Delegate=yes")));
    } else if (features.cgroupFix() != null) {
      findings.add(
          Check.CGROUPS.warning(node.name(), "CPU shares are not enforced", features.cgroupFix()));
    }
    fuse(node, nodes, findings);
    faults(node, findings);
    gpus(node, findings);
    sleep(node, findings);
    systemDefaults(node, findings);
  }

  static boolean migratesLive(NodeSurvey node) {
    return node.features().labels() != null
        && node.features().labels().contains(Resources.MOVES_ANY);
  }

  private static void fuse(NodeSurvey host, List<NodeSurvey> nodes, List<Finding> findings) {
    ExportRules.MountCapability mounts = host.facts().mounts();
    if (mounts.obstacle() != null) {
      findings.add(
          cannotMount(
              host,
              "other nodes",
              mounts.obstacle().replace(INSTALL_SETTINGS, installSettings(host))));
      return;
    }
    Map<String, List<String>> homesByObstacle = new TreeMap<>();
    for (NodeSurvey home : nodes) {
      ExportRules.MountCapability needed = home.facts().mounts();
      String obstacle =
          ExportRules.obstacle(
              exportsFrom(needed.neededPlatform()),
              mounts,
              needed.protocol(),
              /* isPartner= */ false);
      if (obstacle != null && home.features().roles().contains("home")) {
        homesByObstacle.computeIfAbsent(obstacle, _ -> new ArrayList<>()).add(home.name());
      }
    }
    homesByObstacle.forEach(
        (obstacle, homes) -> findings.add(cannotMount(host, String.join(", ", homes), obstacle)));
  }

  private static Exports exportsFrom(Exports.Platform platform) {
    return new Exports(
        /* home= */ null,
        /* homeAlias= */ null,
        /* workingDirectory= */ null,
        List.of(),
        new TreeMap<>(),
        List.of(),
        /* uid= */ 0,
        /* gid= */ 0,
        /* machine= */ null,
        platform,
        /* toPartners= */ false);
  }

  private static Finding cannotMount(NodeSurvey host, String homes, String obstacle) {
    return Check.FUSE
        .warning(
            host.name(),
            "cannot mount the files of " + homes + ": " + obstacle,
            "copy the files of jobs with --in and --out, or use a shared directory")
        .withEmbeddedFix();
  }

  private static void faults(NodeSurvey node, List<Finding> findings) {
    NodeFacts facts = node.facts();
    if (facts.healthProblem() != null) {
      findings.add(
          Check.SYSTEM.error(
              node.name(),
              "unhealthy: " + facts.healthProblem(),
              "the node takes tasks again as soon as its mosd.health.command succeeds"));
    }
    if (facts.gpuFaults() != null) {
      for (String fault : facts.gpuFaults()) {
        findings.add(
            Check.GPUS.error(
                node.name(),
                "withholding " + fault,
                "check it with 'nvidia-smi' or 'rocminfo'; after a driver upgrade, reboot"));
      }
    }
  }

  private static void gpus(NodeSurvey node, List<Finding> findings) {
    NodeFacts.Gpus gpus = node.facts().gpus();
    Map<String, Double> resources = node.features().resources();
    long offered = resources == null ? 0 : Math.round(resources.getOrDefault(Resources.GPU, 0.0));
    if (gpus == null) {
      findings.add(
          Check.GPUS.unchecked(
              node.name(),
              "the GPU driver did not answer in time",
              "check it with 'nvidia-smi' or 'rocminfo'"));
      return;
    }
    gpus.fixesByProblem()
        .forEach((problem, fix) -> findings.add(Check.GPUS.warning(node.name(), problem, fix)));
    Map<String, Long> limits = node.features().limits();
    boolean sharesMachine = limits != null && limits.containsKey("local_nodes");
    if (offered > gpus.detected() || (offered == 0 && !sharesMachine && gpus.detected() > 0)) {
      findings.add(
          Check.GPUS.warning(
              node.name(),
              "the node offers gpu=%d, but the drivers report %d"
                  .formatted(offered, gpus.detected()),
              "check the driver with 'nvidia-smi' or 'rocminfo', or correct mosd.resource; then run"
                  + " 'mosctl restart'"));
    }
    if (offered > 0 && !gpus.deniedUsers().isEmpty()) {
      findings.add(
          Check.GPUS.error(
              node.name(),
              String.join(", ", gpus.deniedUsers()) + " cannot open the GPU driver's device",
              "add them to the group of /dev/nvidiactl or /dev/kfd, usually with 'sudo usermod -aG"
                  + " render,video USER'"));
    }
  }

  private static String installSettings(NodeSurvey node) {
    NodeFacts.SystemDefaults system = node.facts().system();
    return system == null || system.installation() == null
        ? INSTALL_SETTINGS
        : "run 'sudo " + system.installation() + "/libexec/system-settings install'";
  }

  private static void sleep(NodeSurvey node, List<Finding> findings) {
    InhibitorStatus inhibitor = node.facts().sleep().inhibitor();
    String fix =
        switch (inhibitor.state()) {
          case HELD ->
              inhibitor.delayMillis() >= SLEEP_DELAY_MIN_MILLIS
                  ? null
                  : "for large checkpoints, set InhibitDelayMaxSec=30 in /etc/systemd/logind.conf,"
                      + " and run 'sudo systemctl kill -s HUP systemd-logind'";
          case NO_LOGIND -> "run 'mosctl drain' before you suspend the machine";
          case DENIED -> "install polkit (Debian: polkitd), or run the node as root";
          case FAILED -> "check 'systemctl status dbus systemd-logind'";
        };
    if (fix != null) {
      findings.add(Check.SLEEP.warning(node.name(), inhibitor.describe(), fix));
    }
    if (node.facts().sleep().cannotStayAwake()) {
      findings.add(
          Check.AWAKE.warning(
              node.name(),
              "the desktop may suspend the machine while it runs tasks, because logind does not let"
                  + " the node prevent that",
              installSettings(node)
                  + ", or turn off automatic suspension in the desktop's power settings"));
    }
    if (node.facts().sleep().lacksNetworkHook()) {
      findings.add(
          Check.SLEEP.warning(
              node.name(),
              "before sleep, NetworkManager disconnects without waiting for checkpoints to be sent",
              "as root, copy Mosey's share/power/network-pre-down to"
                  + " /etc/NetworkManager/dispatcher.d/pre-down.d/mosey"));
    }
    node.facts()
        .unsavedTasks()
        .forEach((id, reason) ->
            findings.add(
                Check.SLEEP.warning(
                    node.name(),
                    id + " was not saved before the last sleep: " + reason,
                    "run 'mosq why "
                        + id
                        + "'; only jobs with --move transparent or checkpoint keep their"
                        + " progress")));
  }

  private static void systemDefaults(NodeSurvey node, List<Finding> findings) {
    NodeFacts.SystemDefaults system = node.facts().system();
    if (system == null) {
      findings.add(
          Check.SYSTEM.unchecked(
              node.name(),
              "this version does not report the system's settings",
              "upgrade the node"));
      return;
    }
    String fix = installSettings(node);
    if (system.restartsAfterUpdates()) {
      findings.add(
          Check.SYSTEM.warning(
              node.name(),
              "after library updates, needrestart restarts the node and its jobs",
              fix));
    }
    if (system.removesIpcAtLogout()) {
      findings.add(
          Check.SYSTEM.warning(
              node.name(),
              "a logout deletes the semaphores and shared memory of that user's jobs",
              fix + ", and remove any RemoveIPC=yes from /etc/systemd/logind.conf.d"));
    }
    if (system.stopsAtLogout()) {
      findings.add(
          Check.SYSTEM.warning(
              node.name(),
              "the node and its jobs stop when its user logs out",
              "run 'loginctl enable-linger' as that user, and start the node with the user unit"
                  + " (docs/administrators/install.md)"));
    }
  }
}
