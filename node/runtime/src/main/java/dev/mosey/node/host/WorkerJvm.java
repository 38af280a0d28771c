package dev.mosey.node.host;

import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.dataformat.cbor.CBORFactory;
import com.fasterxml.jackson.datatype.jdk8.Jdk8Module;
import com.fasterxml.jackson.datatype.jsr310.JavaTimeModule;
import dev.mosey.node.keeper.ClassLocation;
import dev.mosey.node.keeper.Keeper;
import dev.mosey.node.keeper.KeeperException;
import dev.mosey.node.keeper.KeeperWorkload;
import dev.mosey.node.keeper.StartFailure;
import dev.mosey.node.keeper.WorkloadExit;
import dev.mosey.node.keeper.WorkloadListener;
import dev.mosey.node.keeper.WorkloadSpec;
import dev.mosey.node.keeper.WorkloadStream;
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
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The command line of a worker JVM, and an archive of the classes that it loads, with which it
 * starts in half of the time.
 */
final class WorkerJvm {
  private static final Logger LOG = LoggerFactory.getLogger(WorkerJvm.class);
  private static final String CLASS_PATH =
      Stream.of(
              Worker.class,
              ObjectMapper.class,
              JsonFactory.class,
              JsonProperty.class,
              CBORFactory.class,
              Jdk8Module.class,
              JavaTimeModule.class)
          .map(type -> ClassLocation.of(type).toString())
          .distinct()
          .collect(Collectors.joining(":"));

  private static final String ARCHIVE = archiveName();

  /** Made by {@code libexec/make-caches}, if at all. */
  private static final Path SHIPPED_ARCHIVE =
      ClassLocation.of(Worker.class).resolveSibling("cache").resolve(ARCHIVE);

  private final Keeper keeper;
  private final HostSettings settings;
  private final Path ownArchive;
  private final AtomicBoolean training = new AtomicBoolean();

  /**
   * Nothing is started yet.
   *
   * @param directory for the archive, which is made when a worker is first needed, unless one came
   *     with the installation
   */
  WorkerJvm(Keeper keeper, HostSettings settings, Path directory) {
    this.keeper = keeper;
    this.settings = settings;
    this.ownArchive = directory.resolve(ARCHIVE);
  }

  /** An archive serves one JVM and these very files, also where they were moved together. */
  private static String archiveName() {
    StringBuilder made = new StringBuilder(Runtime.version().toString());
    for (String each : CLASS_PATH.split(":")) {
      File file = new File(each);
      made.append(' ').append(file.getName()).append(' ').append(file.lastModified());
    }
    return "worker-%08x.jsa".formatted(made.toString().hashCode());
  }

  /** Where the archive is, or will be. */
  Path archive() {
    return Files.exists(SHIPPED_ARCHIVE) ? SHIPPED_ARCHIVE : ownArchive;
  }

  /** Has the archive made in the background, unless it is there. */
  void train() {
    if (Files.exists(archive()) || !training.compareAndSet(false, true)) {
      return;
    }
    Path made = ownArchive.resolveSibling(ARCHIVE + ".new");
    ArrayList<String> command = new ArrayList<>(java());
    command.add("-XX:ArchiveClassesAtExit=" + made);
    command.addAll(List.of("-cp", CLASS_PATH, Worker.class.getName(), Worker.TRAIN));
    try {
      WorkloadSpec.Builder spec =
          WorkloadSpec.of(command).directory(ownArchive.getParent()).nice(settings.nice());
      keeper.spawn(spec.build(), new Training(made));
    } catch (KeeperException e) {
      LOG.debug("event=no-class-archive reason=\"{}\"", e.getMessage());
    }
  }

  /** Starts quickly: no shared statistics file, the simplest collector; and says nothing itself. */
  private List<String> java() {
    String named = settings.java().command();
    return List.of(
        named.isEmpty()
            ? Path.of(System.getProperty("java.home"), "bin", "java").toString()
            : named,
        "-XX:+UseSerialGC",
        "-XX:-UsePerfData",
        "-Xlog:disable");
  }

  /** What the keeper is to start: a worker of this kind. */
  WorkloadSpec spec(WorkerPool.Kind kind, long leaseBootMillis, List<String> arguments) {
    ArrayList<String> command = new ArrayList<>(java());
    Path archive = archive();
    if (Files.exists(archive)) {
      command.add("-XX:SharedArchiveFile=" + archive);
    }
    if (kind.heapMb() > 0) {
      command.add("-Xmx" + kind.heapMb() + "m");
    }
    command.addAll(settings.java().options());
    command.addAll(List.of("-cp", CLASS_PATH, Worker.class.getName()));
    command.addAll(arguments);
    return WorkloadSpec.of(command)
        .as(kind.as())
        .environment(kind.environment())
        .directory(kind.directory())
        .control()
        .nice(settings.nice())
        .leaseBootMillis(leaseBootMillis)
        .outputCreditBytes(settings.outputWindowBytes())
        .build();
  }

  /** Puts the archive in its place when it was made whole. */
  private final class Training implements WorkloadListener {
    private final Path made;

    Training(Path made) {
      this.made = made;
    }

    @Override
    public void started(KeeperWorkload body, long pid) {}

    @Override
    public void output(KeeperWorkload body, WorkloadStream stream, byte[] bytes) {
      body.grantOutput(bytes.length);
    }

    @Override
    public void exited(KeeperWorkload body, WorkloadExit exit) {
      try {
        if (!exit.signalled() && exit.value() == 0 && Files.exists(made)) {
          Files.setPosixFilePermissions(made, PosixFilePermissions.fromString("rw-r--r--"));
          Files.move(made, ownArchive, StandardCopyOption.ATOMIC_MOVE);
        }
      } catch (IOException e) {
        LOG.debug("event=no-class-archive reason=\"{}\"", ErrorMessages.of(e));
      }
    }

    @Override
    public void refused(KeeperWorkload body, StartFailure refusal) {}

    @Override
    public void lost(KeeperWorkload body, String reason) {}

    @Override
    public void leaseLapsed(KeeperWorkload body) {}
  }
}
