package dev.mosey.protocol.job;

import dev.mosey.protocol.id.NodeName;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/**
 * The table of {@link JobOptions}: each key with its type, setter, audience and required version.
 * Names that the tools print or send are compile-time constants, so the tools do not load this
 * class.
 */
@NullMarked
public final class OptionKey<T> {
  /** The source of an option's value. */
  public enum Setter {
    /** The user, at submission. */
    SUBMITTER,
    /** The user, until the job finishes. */
    SUBMITTER_OR_UPDATE,
    /** Admission, from the request and the cluster's defaults. */
    DEFAULTS,
    /** Admission, from findings that can differ between two equal submissions. */
    ADMISSION,
    /** The home, in the copy of the job that it sends to one host. */
    PLACEMENT,
    /** The node that answers a query. The value is a task's state or result. */
    VIEW
  }

  /** The readers of an option. */
  public enum Audience {
    /** No client sees the option. */
    DAEMONS,
    /** The job's owner and administrators. */
    OWNER,
    /** All users. */
    EVERYONE
  }

  /** The oldest home that obeys an option. */
  public enum Version {
    /** A home that does not know the option may ignore it. */
    ANY,
    /** Version 0.3. */
    V0_3,
    /** Version 0.4. */
    V0_4,
    /** Version 0.5. */
    V0_5;

    /** True if a node that publishes these resources is new enough. */
    public boolean isMetBy(Resources published) {
      return switch (this) {
        case ANY -> true;
        case V0_3 -> published.get(Resources.VERSION_0_3) > 0;
        case V0_4 -> published.get(Resources.VERSION_0_4) > 0;
        case V0_5 -> published.get(Resources.VERSION_0_5) > 0;
      };
    }
  }

  /** The values of {@link #SYSTEM}. */
  public enum Machine {
    HOME,
    HOST
  }

  /** The values of {@link #MISSING}. */
  public enum Missing {
    WAIT,
    SKIP
  }

  /** The values of {@link #RESULTS}. */
  public enum Results {
    /** The job may write more. */
    UNFINISHED,
    /** The job has finished, and the submitter's machine has yet to take them. */
    PENDING,
    /** The last return was incomplete, for the reason in the job's note. */
    BLOCKED,
    RETURNED,
    /** The copy was deleted on request before they had returned. */
    DISCARDED
  }

  /** The values of {@link #MPI_CHOICES}. */
  public enum MpiChoices {
    NONE,
    BINDING,
    INTERFACES,
    BOTH;

    /** True if the job says on which cores its ranks run. */
    public boolean hasBinding() {
      return this == BINDING || this == BOTH;
    }

    /** True if the job says which network interfaces its ranks use. */
    public boolean hasInterfaces() {
      return this == INTERFACES || this == BOTH;
    }
  }

  private static final Map<String, OptionKey<?>> BY_NAME = new LinkedHashMap<>();

  /** The machine whose installed software the job sees. */
  public static final OptionKey<Machine> SYSTEM =
      declare(
          JobOptions.SYSTEM,
          OptionType.choice(Machine.class),
          Setter.SUBMITTER,
          Audience.OWNER,
          Version.V0_3);

  /** The CPU architectures that the submitter allows. */
  public static final OptionKey<List<String>> ARCH =
      declare(
          JobOptions.ARCH,
          OptionType.TEXT.separatedBy(","),
          Setter.SUBMITTER,
          Audience.OWNER,
          Version.V0_5);

  /** The CPU architectures on which the job may run. An older home allows all. */
  public static final OptionKey<List<String>> ARCHITECTURES =
      declare(
          "architectures",
          OptionType.TEXT.separatedBy(","),
          Setter.ADMISSION,
          Audience.DAEMONS,
          Version.ANY);

  /** The number of failed tasks after which an array starts no more. */
  public static final OptionKey<Integer> MAX_FAILURES =
      declare(
          JobOptions.MAX_FAILURES,
          OptionType.TASK_COUNT,
          Setter.SUBMITTER_OR_UPDATE,
          Audience.OWNER,
          Version.V0_3);

  /** The requested stable trees. An older node is only slower without them. */
  public static final OptionKey<List<String>> STABLE =
      declare(
          JobOptions.STABLE,
          OptionType.TEXT.separatedBy(":"),
          Setter.SUBMITTER,
          Audience.OWNER,
          Version.ANY);

  /** The node that gets the job with a copy of its files. */
  public static final OptionKey<NodeName> SUBMIT_HOME =
      declare(
          JobOptions.SUBMIT_HOME, OptionType.NODE, Setter.SUBMITTER, Audience.OWNER, Version.V0_4);

  /** The paths that are left out of that copy. */
  public static final OptionKey<List<String>> NO_COPY =
      declare(
          JobOptions.NO_COPY,
          OptionType.TEXT.separatedBy(":"),
          Setter.SUBMITTER,
          Audience.OWNER,
          Version.V0_4);

  /** A task's action if the submitter's machine cannot send a file. The default is to wait. */
  public static final OptionKey<Missing> MISSING =
      declare(
          JobOptions.MISSING,
          OptionType.choice(Missing.class),
          Setter.SUBMITTER,
          Audience.OWNER,
          Version.ANY);

  /** Set if the job's copy gets missing files from the submitter's machine. */
  public static final OptionKey<Boolean> COPY_FETCHES =
      declare(
          JobOptions.COPY_FETCHES,
          OptionType.flag("true"),
          Setter.ADMISSION,
          Audience.OWNER,
          Version.V0_5);

  /**
   * The numbers of the jobs on the same home that a job with a copy depends on, even indirectly.
   */
  public static final OptionKey<List<Long>> UPSTREAM =
      declare(
          "upstream",
          OptionType.LONG.separatedBy(","),
          Setter.ADMISSION,
          Audience.OWNER,
          Version.ANY);

  /** The path that a task is waiting for. */
  public static final OptionKey<String> WAITING_FOR =
      declare(JobOptions.WAITING_FOR, OptionType.TEXT, Setter.VIEW, Audience.OWNER, Version.ANY);

  /** Why that path could not be fetched. */
  public static final OptionKey<String> FETCH_PROBLEM =
      declare(JobOptions.FETCH_PROBLEM, OptionType.TEXT, Setter.VIEW, Audience.OWNER, Version.ANY);

  /** The directory of Mosey on the submitter's machine, if tasks mount it. */
  public static final OptionKey<String> INSTALLATION =
      declare("installation", OptionType.TEXT, Setter.ADMISSION, Audience.OWNER, Version.ANY);

  /**
   * How many paths the job's tasks have asked the submitter's machine for since the home started.
   */
  public static final OptionKey<Long> FETCHES =
      declare(JobOptions.FETCHES, OptionType.LONG, Setter.VIEW, Audience.OWNER, Version.ANY);

  /** The job from inside which this one is submitted, if that works on a copy. */
  public static final OptionKey<String> COPY_OF =
      declare(JobOptions.COPY_OF, OptionType.TEXT, Setter.SUBMITTER, Audience.OWNER, Version.V0_4);

  /** The node whose files were copied. It runs none of the job's tasks. */
  public static final OptionKey<NodeName> COPIED_FROM =
      declare(
          JobOptions.COPIED_FROM, OptionType.NODE, Setter.ADMISSION, Audience.OWNER, Version.V0_4);

  /** The home's file that describes the job's copy, and locates it. */
  public static final OptionKey<String> COPY_VIEW =
      declare("copy_view", OptionType.TEXT, Setter.ADMISSION, Audience.OWNER, Version.V0_4);

  /** The state of the results in the job's copy. */
  public static final OptionKey<Results> RESULTS =
      declare(
          JobOptions.RESULTS,
          OptionType.choice(Results.class),
          Setter.VIEW,
          Audience.OWNER,
          Version.ANY);

  /**
   * Set if the tasks lend their cores to {@code mosrun --spread}, instead of running the command.
   */
  public static final OptionKey<Boolean> SPREAD_SLOTS =
      declare(
          JobOptions.SPREAD_SLOTS,
          OptionType.flag("true"),
          Setter.SUBMITTER,
          Audience.EVERYONE,
          Version.V0_5);

  /** The number of nodes of each task. */
  public static final OptionKey<NodeCountRange> NODES =
      declare(
          NodeRequest.NODES,
          OptionType.NODE_RANGE,
          Setter.SUBMITTER,
          Audience.EVERYONE,
          Version.V0_3);

  /** See {@link NodeRequest#ranks}. */
  public static final OptionKey<Integer> RANKS =
      declare(
          NodeRequest.RANKS, OptionType.RANK_COUNT, Setter.SUBMITTER, Audience.OWNER, Version.V0_3);

  /** The most ranks on one node. */
  public static final OptionKey<Integer> RANKS_PER_NODE =
      declare(
          NodeRequest.RANKS_PER_NODE,
          OptionType.RANK_COUNT,
          Setter.SUBMITTER,
          Audience.OWNER,
          Version.V0_3);

  /** See {@link NodeRequest#divided}. */
  public static final OptionKey<List<String>> DIVIDED =
      declare(
          NodeRequest.DIVIDED,
          OptionType.RESOURCE.separatedBy(","),
          Setter.SUBMITTER,
          Audience.OWNER,
          Version.V0_3);

  /** See {@link NodeRequest#required}. */
  public static final OptionKey<List<NodeName>> REQUIRED_NODES =
      declare(
          NodeRequest.REQUIRED,
          OptionType.NODE
              .separatedBy(",")
              .restricted(
                  nodes -> nodes.size() <= NodeRequest.NODES_MAX,
                  "at most " + NodeRequest.NODES_MAX + " nodes"),
          Setter.SUBMITTER,
          Audience.OWNER,
          Version.V0_3);

  /** See {@link JobOptions#liveIfPossible}. */
  public static final OptionKey<Boolean> LIVE =
      declare("live", OptionType.flag("if possible"), Setter.DEFAULTS, Audience.OWNER, Version.ANY);

  /** See {@link JobOptions#startsPlain}. */
  public static final OptionKey<Boolean> LIVE_START =
      declare("live_start", OptionType.flag("plain"), Setter.DEFAULTS, Audience.OWNER, Version.ANY);

  /** The reason why the job is not live although that is the default. */
  public static final OptionKey<String> NOT_LIVE =
      declare("not_live", OptionType.TEXT, Setter.DEFAULTS, Audience.OWNER, Version.ANY);

  /** The lease in milliseconds while a task has a recent checkpoint. */
  public static final OptionKey<Long> CHECKPOINT_LEASE =
      declare("checkpoint_lease_ms", OptionType.LONG, Setter.DEFAULTS, Audience.OWNER, Version.ANY);

  /** The node whose software the job sees. */
  public static final OptionKey<String> SYSTEM_OF =
      declare("system_of", OptionType.TEXT, Setter.DEFAULTS, Audience.OWNER, Version.V0_3);

  /** The submitter's options before admission. Jobs of version 0.3 and earlier lack the key. */
  public static final OptionKey<JobOptions> REQUESTED =
      declare("requested", OptionType.OPTIONS, Setter.ADMISSION, Audience.DAEMONS, Version.ANY);

  /** The ID of the job's software snapshot. */
  public static final OptionKey<String> SNAPSHOT =
      declare("snapshot", OptionType.TEXT, Setter.ADMISSION, Audience.OWNER, Version.V0_3);

  /** The reason why the job cannot use a snapshot. */
  public static final OptionKey<String> KEPT_HOME =
      declare("kept_home", OptionType.TEXT, Setter.ADMISSION, Audience.OWNER, Version.V0_3);

  /** A checksum of the variables and files that were submitted with the job. */
  public static final OptionKey<String> INPUTS =
      declare(JobOptions.INPUTS, OptionType.TEXT, Setter.ADMISSION, Audience.OWNER, Version.ANY);

  /** The time zone of the node that accepted the job. */
  public static final OptionKey<String> TIME_ZONE =
      declare("time_zone", OptionType.TEXT, Setter.ADMISSION, Audience.OWNER, Version.ANY);

  /** A line with the checksum and path of each installed program that the job runs. */
  public static final OptionKey<String> PROGRAMS =
      declare(JobOptions.PROGRAMS, OptionType.TEXT, Setter.ADMISSION, Audience.OWNER, Version.ANY);

  /** Advice about paths that other nodes do not see. */
  public static final OptionKey<String> UNEXPORTED =
      declare("unexported", OptionType.TEXT, Setter.ADMISSION, Audience.OWNER, Version.ANY);

  /** Set if tasks get {@link ThreadVariables}. */
  public static final OptionKey<Boolean> THREADS =
      declare(
          "threads",
          OptionType.flag("one per core"),
          Setter.ADMISSION,
          Audience.OWNER,
          Version.ANY);

  /** See {@link JobOptions#usesGpuIndices}. */
  public static final OptionKey<Boolean> GPU_NAMES =
      declare("gpu_names", OptionType.flag("index"), Setter.ADMISSION, Audience.OWNER, Version.ANY);

  /** See {@link JobOptions#chargedGpus}. */
  public static final OptionKey<Long> CHARGED_GPUS =
      declare("charged_gpus", OptionType.LONG, Setter.ADMISSION, Audience.OWNER, Version.ANY);

  /** The stable trees that are in effect. */
  public static final OptionKey<List<String>> STABLE_TREES =
      declare(
          JobOptions.STABLE_TREES,
          OptionType.TEXT.separatedBy(":"),
          Setter.ADMISSION,
          Audience.OWNER,
          Version.ANY);

  /** The MPI settings that the job makes itself. Absent if its scripts were not fully scanned. */
  public static final OptionKey<MpiChoices> MPI_CHOICES =
      declare(
          "mpi_choices",
          OptionType.choice(MpiChoices.class),
          Setter.ADMISSION,
          Audience.DAEMONS,
          Version.ANY);

  /** All nodes of a multi-node task, with their shares. */
  public static final OptionKey<NodeLayout> LAYOUT =
      declare("layout", OptionType.LAYOUT, Setter.PLACEMENT, Audience.OWNER, Version.V0_3);

  /** See {@link JobOptions#isSecondary}. */
  public static final OptionKey<Boolean> SECONDARY =
      declare("secondary", OptionType.flag("true"), Setter.PLACEMENT, Audience.OWNER, Version.V0_3);

  /** The names of a multi-node task's nodes. */
  public static final OptionKey<List<String>> HOSTS =
      declare(
          JobOptions.HOSTS,
          OptionType.TEXT.separatedBy(","),
          Setter.PLACEMENT,
          Audience.EVERYONE,
          Version.ANY);

  /** The indices of a task's GPUs, as they are printed. */
  public static final OptionKey<String> GPUS =
      declare(JobOptions.GPUS, OptionType.TEXT, Setter.VIEW, Audience.EVERYONE, Version.ANY);

  /** The start of a task's line or values. */
  public static final OptionKey<String> INPUT =
      declare(JobOptions.INPUT, OptionType.TEXT, Setter.VIEW, Audience.OWNER, Version.ANY);

  /** The number of running tasks that are blocked on an absent home. */
  public static final OptionKey<Long> BLOCKED_TASKS =
      declare(
          JobOptions.BLOCKED_TASKS, OptionType.LONG, Setter.VIEW, Audience.EVERYONE, Version.ANY);

  /** Set for a cancelled task that has not stopped yet. */
  public static final OptionKey<Boolean> CANCELLED =
      declare(
          JobOptions.CANCELLED,
          OptionType.flag("waiting for the task to stop"),
          Setter.VIEW,
          Audience.EVERYONE,
          Version.ANY);

  private final String name;
  private final OptionType<T> type;
  private final Setter setter;
  private final Audience audience;
  private final Version version;

  private OptionKey(
      String name, OptionType<T> type, Setter setter, Audience audience, Version version) {
    this.name = name;
    this.type = type;
    this.setter = setter;
    this.audience = audience;
    this.version = version;
  }

  private static <T> OptionKey<T> declare(
      String name, OptionType<T> type, Setter setter, Audience audience, Version version) {
    OptionKey<T> key = new OptionKey<>(name, type, setter, audience, version);
    BY_NAME.put(name, key);
    return key;
  }

  /** Returns the key with this name, unless it is unknown to this version. */
  public static Optional<OptionKey<?>> find(String name) {
    return Optional.ofNullable(BY_NAME.get(name));
  }

  /** Returns the names of the keys that match. */
  public static List<String> names(Predicate<OptionKey<?>> filter) {
    return BY_NAME.values().stream().filter(filter).map(OptionKey::name).toList();
  }

  /** Returns the name in JSON. */
  public String name() {
    return name;
  }

  /** Returns the source of the value. */
  public Setter setter() {
    return setter;
  }

  /** True if a submission may contain the option. */
  public boolean isSetByUser() {
    return setter == Setter.SUBMITTER || setter == Setter.SUBMITTER_OR_UPDATE;
  }

  /** Returns the readers of the option. */
  public Audience audience() {
    return audience;
  }

  /** Returns the oldest home that obeys the option. */
  public Version version() {
    return version;
  }

  T parse(String text) {
    try {
      return type.parser().apply(text);
    } catch (IllegalArgumentException e) {
      throw new IllegalArgumentException(
          "invalid " + name + " '" + text + "': " + e.getMessage(), e);
    }
  }

  /** Returns null for false and an empty list, which are stored as an absent option. */
  @Nullable String print(T value) {
    boolean isAbsent =
        Boolean.FALSE.equals(value) || (value instanceof List<?> list && list.isEmpty());

    return isAbsent ? null : type.printer().apply(value);
  }
}
