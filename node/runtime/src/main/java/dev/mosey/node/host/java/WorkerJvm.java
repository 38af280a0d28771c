package dev.mosey.node.host.java;

import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.dataformat.cbor.CBORFactory;
import com.fasterxml.jackson.datatype.jdk8.Jdk8Module;
import com.fasterxml.jackson.datatype.jsr310.JavaTimeModule;
import dev.mosey.node.host.workload.ErrorMessages;
import dev.mosey.node.host.workload.HostSettings;
import dev.mosey.node.keeper.Keeper;
import dev.mosey.node.keeper.KeeperException;
import dev.mosey.node.keeper.KeeperWorkload;
import dev.mosey.node.keeper.StartFailure;
import dev.mosey.node.keeper.WorkloadExit;
import dev.mosey.node.keeper.WorkloadListener;
import dev.mosey.node.keeper.WorkloadSpec;
import dev.mosey.node.keeper.WorkloadStream;
import dev.mosey.node.user.ClassLocation;
import dev.mosey.node.user.HelperJvm;
import dev.mosey.program.worker.Worker;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Builds the command line of worker JVMs and maintains their class data sharing (CDS) archive,
 * which halves their startup time.
 */
final class WorkerJvm {
  private static final Logger LOG = LoggerFactory.getLogger(WorkerJvm.class);
  private static final String CLASS_PATH =
      HelperJvm.classPath(
          List.of(
              Worker.class,
              ObjectMapper.class,
              JsonFactory.class,
              JsonProperty.class,
              CBORFactory.class,
              Jdk8Module.class,
              JavaTimeModule.class));

  private static final String ARCHIVE_NAME = archiveName();

  /** Created by {@code libexec/make-caches}; may not exist. */
  private static final Path SHIPPED_ARCHIVE =
      ClassLocation.of(Worker.class).resolveSibling("cache").resolve(ARCHIVE_NAME);

  private final Keeper keeper;
  private final HostSettings settings;
  private final Path generatedArchive;
  private final AtomicBoolean isTrainingStarted = new AtomicBoolean();

  /**
   * Creates the launcher without starting a JVM.
   *
   * @param directory holds the archive that is generated on first use if the installation has none
   */
  WorkerJvm(Keeper keeper, HostSettings settings, Path directory) {
    this.keeper = keeper;
    this.settings = settings;
    this.generatedArchive = directory.resolve(ARCHIVE_NAME);
  }

  /**
   * An archive is valid only for one JVM version and these exact jars, which may be relocated
   * together.
   */
  private static String archiveName() {
    StringBuilder fingerprint = new StringBuilder(Runtime.version().toString());
    for (String entry : CLASS_PATH.split(":")) {
      File file = new File(entry);
      fingerprint.append(' ').append(file.getName()).append(' ').append(file.lastModified());
    }
    return "worker-%08x.jsa".formatted(fingerprint.toString().hashCode());
  }

  /** Returns the archive's path; the file may not exist yet. */
  Path archive() {
    return Files.exists(SHIPPED_ARCHIVE) ? SHIPPED_ARCHIVE : generatedArchive;
  }

  /** Generates the archive in the background if it does not exist. */
  void ensureArchive() {
    if (Files.exists(archive()) || !isTrainingStarted.compareAndSet(false, true)) {
      return;
    }
    Path tempArchive = generatedArchive.resolveSibling(ARCHIVE_NAME + ".new");
    ArrayList<String> command = new ArrayList<>(javaCommand());
    command.add("-XX:ArchiveClassesAtExit=" + tempArchive);
    command.addAll(List.of("-cp", CLASS_PATH, Worker.class.getName(), Worker.TRAIN));
    try {
      WorkloadSpec.Builder spec =
          WorkloadSpec.of(command).directory(generatedArchive.getParent()).nice(settings.nice());
      keeper.spawn(spec.build(), new TrainingListener(tempArchive));
    } catch (KeeperException e) {
      logFailure(e.getMessage());
    }
  }

  private static void logFailure(String reason) {
    LOG.info("event=no-class-archive reason=\"{}\"", reason);
  }

  /** Returns the launcher with options for a fast, silent start. */
  private List<String> javaCommand() {
    String launcher = settings.java().command();
    return Stream.concat(
            Stream.of(launcher.isEmpty() ? HelperJvm.java() : launcher),
            HelperJvm.QUIET_OPTIONS.stream())
        .toList();
  }

  /** Returns the keeper's specification for a worker with the given profile. */
  WorkloadSpec spec(WorkerPool.Profile profile, long leaseBootMillis, List<String> arguments) {
    ArrayList<String> command = new ArrayList<>(javaCommand());
    Path archive = archive();
    if (Files.exists(archive)) {
      command.add("-XX:SharedArchiveFile=" + archive);
    }
    if (profile.heapMb() > 0) {
      command.add("-Xmx" + profile.heapMb() + "m");
    }
    command.addAll(settings.java().options());
    command.addAll(List.of("-cp", CLASS_PATH, Worker.class.getName()));
    command.addAll(arguments);
    return WorkloadSpec.of(command)
        .runAs(profile.account())
        .environment(profile.environment())
        .directory(profile.directory())
        .control()
        .nice(settings.nice())
        .leaseBootMillis(leaseBootMillis)
        .outputCreditBytes(settings.outputWindowBytes())
        .build();
  }

  /** Moves the archive into place after a successful training run. */
  private final class TrainingListener implements WorkloadListener {
    private final Path tempArchive;

    TrainingListener(Path tempArchive) {
      this.tempArchive = tempArchive;
    }

    @Override
    public void onStarted(KeeperWorkload workload, long pid) {}

    @Override
    public void onOutput(KeeperWorkload workload, WorkloadStream stream, byte[] bytes) {
      workload.grantOutput(bytes.length);
    }

    @Override
    public void onExited(KeeperWorkload workload, WorkloadExit exit) {
      try {
        if (!exit.signalled() && exit.value() == 0 && Files.exists(tempArchive)) {
          Files.setPosixFilePermissions(tempArchive, PosixFilePermissions.fromString("rw-r--r--"));
          Files.move(tempArchive, generatedArchive, StandardCopyOption.ATOMIC_MOVE);
        } else {
          logFailure(
              "the training run ended with "
                  + (exit.signalled() ? "signal " : "exit code ")
                  + exit.value());
        }
      } catch (IOException e) {
        logFailure(ErrorMessages.of(e));
      }
    }

    @Override
    public void onRefused(KeeperWorkload workload, StartFailure failure) {
      logFailure(failure.text());
    }

    @Override
    public void onLost(KeeperWorkload workload, String reason) {
      logFailure(reason);
    }

    @Override
    public void onLeaseExpired(KeeperWorkload workload) {}
  }
}
