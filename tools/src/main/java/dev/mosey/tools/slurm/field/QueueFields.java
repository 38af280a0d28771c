package dev.mosey.tools.slurm.field;

import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.job.Resources;
import dev.mosey.tools.caller.Caller;
import dev.mosey.tools.json.JobKey;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.slurm.format.FieldTable;
import dev.mosey.tools.slurm.format.SlurmText;
import dev.mosey.tools.slurm.format.TimeFormat;
import dev.mosey.tools.slurm.job.JobLookup;
import dev.mosey.tools.slurm.job.JobState;
import dev.mosey.tools.slurm.job.SlurmJob;
import dev.mosey.tools.slurm.option.AllocationRequest;
import dev.mosey.tools.slurm.option.OptionValues;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;

/** Computes the job fields of squeue, which {@code scontrol show job} also uses. */
public final class QueueFields {
  public static final FieldTable TABLE =
      new FieldTable(
          "squeue",
          """
          JobArrayID,i JOBID; JobID,A,JobIDRaw JOBID; ArrayJobID,F ARRAY_JOB_ID
          ArrayTaskID,K ARRAY_TASK_ID; Name,j,JobName NAME; UserName,u,User USER; UserID,U UID
          GroupName,g GROUP; GroupID,G GROUP; Account,a ACCOUNT; QOS,q QOS; Comment,k COMMENT
          Reservation,v RESERVATION; WCKey,w WCKEY; Partition,P PARTITION
          State,T STATE; StateCompact,t ST; Reason,r REASON; ReasonList,R NODELIST(REASON)
          NodeList,N NODELIST; BatchHost,B,ExecHost EXEC_HOST; AllocNodes ALLOC_NODES
          ReqNodes,n REQ_NODES; ExcNodes,x EXC_NODES; Feature,f FEATURES; Dependency,E DEPENDENCY
          SubmitTime,V,Submit SUBMIT_TIME; EligibleTime ELIGIBLE_TIME; AccrueTime ACCRUE_TIME
          StartTime,S,Start START_TIME; EndTime,e,End END_TIME; PendingTime PENDING_TIME
          TimeUsed,M,Elapsed TIME; TimeLimit,l TIME_LIMIT; TimeLeft,L TIME_LEFT
          NumCPUs,C,NCPUS,AllocCPUS,ReqCPUS CPUS; MinCPUs,c MIN_CPUS; MaxCPUs MAX_CPUS
          NumTasks TASKS; cpus-per-task CPUS_PER_TASK; MinMemory,m,ReqMem MIN_MEMORY
          tres-per-node,b,Gres TRES_PER_NODE; tres-alloc,Tres TRES_ALLOC
          OverSubscribe,h OVER_SUBSCRIBE; Priority,p PRIORITY; PriorityLong,Q PRIORITY; Nice,y NICE
          Requeue REQUEUE; RestartCnt RESTART_COUNT; BatchFlag BATCH_FLAG; exit_code EXIT_CODE
          ExitCode,DerivedExitCode EXITCODE; ElapsedRaw ELAPSEDRAW; TotalCPU TOTALCPU
          CPUTime CPUTIME; CPUTimeRAW CPUTIMERAW; MaxRSS MAXRSS
          Command,o COMMAND; WorkDir,Z WORK_DIR; StdIn STDIN; StdOut STDOUT; StdErr STDERR
          NumNodes,D,Nodes,NNodes NODES; MaxNodes MAX_NODES; Cluster CLUSTER mosey
          admin_comment ADMIN_COMMENT (null); system_comment SYSTEM_COMMENT (null)
          AllocSID ALLOC_SID 0; AssocID ASSOC_ID 0; BoardsPerNode BOARDS_PER_NODE 0
          BurstBuffer BURST_BUFFER (null); BurstBufferState BURST_BUFFER_STATE (null)
          ClusterFeature CLUSTER_FEATURES (null); Container CONTAINER (null)
          Contiguous,O CONTIGUOUS 0; CoreSpec,X CORE_SPEC N/A; Deadline DEADLINE N/A
          Sockets,H SOCKETS_PER_NODE *; Cores,I CORES_PER_SOCKET *; Threads,J THREADS_PER_CORE *
          SCT,z S:C:T *:*:*; SPerBoard SOCKETS_PER_BOARD 0; DelayBoot DELAY_BOOT 0:00
          DerivedEC DERIVED_EC 0; HetJobID HET_JOB_ID N/A; HetJobIDSet HET_JOB_ID_SET N/A
          HetJobOffset HET_JOB_OFFSET N/A; LastSchedEval LAST_SCHED_EVAL N/A
          Licenses,W LICENSES (null); MCSLabel MCSLABEL (null); MinTime TIME_MIN 0:00
          MinTmpDisk,d MIN_TMP_DISK 0; Network NETWORK (null); NTPerBoard NTASKS_PER_BOARD 0
          NTPerCore NTASKS_PER_CORE N/A; NTPerNode NTASKS_PER_NODE 0
          NTPerSocket NTASKS_PER_SOCKET N/A; Origin ORIGIN NA; OriginRaw ORIGIN_RAW NA
          PreemptTime PREEMPT_TIME N/A; Prefer PREFER (null); Profile PROFILE NotSet
          Reboot REBOOT 0; ReqSwitch REQ_SWITCH 0; ResizeTime RESIZE_TIME N/A
          SchedNodes,Y SCHEDNODES (null); SelectJobInfo,s -; Wait4Switch WAIT4SWITCH 0:00
          SiblingsActive ACTIVE_SIBLINGS NA; SiblingsActiveRaw ACTIVE_SIBLINGS_RAW NA
          SiblingsViable VIABLE_SIBLINGS NA; SiblingsViableRaw VIABLE_SIBLINGS_RAW NA
          cpus-per-tres CPUS_PER_TRES N/A; mem-per-tres MEM_PER_TRES N/A; tres-bind TRES_BIND N/A
          tres-freq TRES_FREQ N/A; tres-per-job TRES_PER_JOB N/A
          tres-per-socket TRES_PER_SOCKET N/A; tres-per-task TRES_PER_TASK N/A
          """);

  /** The fields that are known for array tasks without fetching each task. */
  private static final Set<String> ARRAY_FIELDS =
      Set.of(
          "JobArrayID",
          "ArrayJobID",
          "ArrayTaskID",
          "Name",
          "UserName",
          "Account",
          "QOS",
          "Comment",
          "Partition",
          "State",
          "StateCompact",
          "SubmitTime",
          "Priority",
          "PriorityLong",
          "NumNodes",
          "WorkDir");

  private final JobLookup lookup;
  private final TimeFormat times;
  private final AccountingFields accounting;

  public QueueFields(Caller caller, OptionValues options, JobLookup lookup) {
    this.lookup = lookup;
    this.times = new TimeFormat(caller);
    this.accounting = new AccountingFields(caller, options);
  }

  public static boolean needTaskDetails(List<String> fields) {
    return !ARRAY_FIELDS.containsAll(fields);
  }

  /** Returns the value of a field, given its canonical name. */
  public String format(SlurmJob job, String field) {
    JsonValue json = job.json();
    return switch (field) {
      case "JobArrayID" -> job.id();
      case "JobID" -> job.number();
      case "ArrayJobID" -> job.arrayNumber();
      case "ArrayTaskID" -> job.tasks() == null ? "N/A" : job.tasks();
      case "Name" -> job.name();
      case "UserName" -> job.user();
      case "UserID" -> accounting.format(job, "UID");
      case "GroupName" -> accounting.format(job, "Group");
      case "GroupID" -> accounting.format(job, "GID");
      case "Account", "QOS", "Comment", "Reservation", "WCKey" ->
          SlurmText.orNull(accounting.format(job, field));
      case "State" -> job.state().longName();
      case "StateCompact" -> job.state().name();
      case "ReasonList" ->
          switch (job.state()) {
            case PD, F, TO, OOM -> "(" + job.reason() + ")";
            default ->
                job.missingPath() == null ? format(job, "NodeList") : "(" + job.reason() + ")";
          };
      case "NodeList" -> String.join(",", job.hosts());
      case "NumNodes", "MaxNodes" -> accounting.format(job, "NNodes");
      case "BatchHost" -> job.host().isEmpty() ? "n/a" : job.host();
      case "AllocNodes" -> json.text(JobKey.HOME, "");
      case "ReqNodes" -> SlurmText.hostList(json.texts(JobKey.ON));
      case "ExcNodes" -> SlurmText.hostList(json.texts(JobKey.NOT));
      case "Feature" -> SlurmText.orNull(job.features());
      case "Dependency" -> SlurmText.orNull(job.state() == JobState.PD ? dependencies(json) : "");
      case "SubmitTime", "EligibleTime", "AccrueTime", "StartTime" ->
          times.format(time(job, field), "N/A");
      case "EndTime" -> times.format(time(job, field), job.started() == null ? "N/A" : "NONE");
      case "PendingTime" -> Long.toString(job.pendingSecondsSince(job.submitted()));
      case "TimeUsed", "TimeLimit", "TimeLeft" -> SlurmText.shortDuration(seconds(job, field));
      case "NumCPUs", "MaxCPUs" -> Long.toString(job.cores());
      case "NumTasks" -> accounting.format(job, "NTasks");
      case "MinCPUs", "cpus-per-task" ->
          job.setting("cpus_per_task", json.has(JobKey.SLURM) ? "1" : Long.toString(job.cores()));
      case "MinMemory" -> accounting.size(job.memoryMb() / job.nodeCount() * 1024, 'M');
      case "tres-per-node" -> genericResources(job);
      case "tres-alloc" -> AccountingFields.join(accounting.trackedResources(job));
      case "OverSubscribe" -> json.isTrue(JobKey.EXCLUSIVE) ? "NO" : "OK";
      case "PriorityLong" -> accounting.format(job, "Priority");
      case "Nice" ->
          Integer.toString(
              Integer.parseInt(format(job, "Priority")) - AllocationRequest.priority(0));
      case "Requeue" -> json.text(JobKey.NODE_LOSS, "").equals("fail") ? "0" : "1";
      case "RestartCnt" -> accounting.format(job, "Restarts");
      case "BatchFlag" -> json.text(JobKey.CANT_MOVE, "").equals(JobView.ATTACHED) ? "0" : "1";
      case "exit_code" -> Integer.toString((job.exitCode() << 8) | job.exitSignal());
      case "Command" -> job.setting("script", String.join(" ", json.texts(JobKey.COMMAND)));
      default -> {
        String constant = TABLE.find(field).constant();
        yield constant == null ? accounting.format(job, field) : constant;
      }
    };
  }

  /** Returns the text by which a field sorts. Unknown times and absent limits sort last. */
  public String sortKey(SlurmJob job, String field) {
    return switch (field) {
      case "SubmitTime", "EligibleTime", "AccrueTime", "StartTime", "EndTime" ->
          Long.toString(Objects.requireNonNullElse(time(job, field), Instant.MAX).getEpochSecond());
      case "TimeUsed", "TimeLimit", "TimeLeft" ->
          Objects.requireNonNullElse(seconds(job, field), Long.MAX_VALUE).toString();
      case "MinMemory" -> Long.toString(job.memoryMb());
      // Slurm starts high priorities first, and Mosey low ones.
      case "Priority", "PriorityLong" ->
          Long.toString(
              job.isHeld() ? 0 : Integer.MAX_VALUE - (long) job.json().number(JobKey.PRIORITY));
      default -> format(job, field);
    };
  }

  private static Instant time(SlurmJob job, String field) {
    return switch (field) {
      case "SubmitTime" -> job.submitted();
      case "StartTime" -> job.expectedStart();
      case "EndTime" -> job.expectedEnd();
      default -> job.isHeld() ? null : job.eligible();
    };
  }

  private static Long seconds(SlurmJob job, String field) {
    if (field.equals("TimeUsed")) {
      return job.elapsedSeconds();
    }
    if (field.equals("TimeLimit") || job.limitSeconds() == null) {
      return job.limitSeconds();
    }
    return Math.max(0, job.limitSeconds() - job.elapsedSeconds());
  }

  private static String genericResources(SlurmJob job) {
    List<String> entries = new ArrayList<>();
    job.genericResources()
        .forEach((name, count) -> {
          boolean hasType = name.equals(Resources.GPU) && job.json().has(JobKey.GPU_TYPE);
          entries.add(
              "gres:"
                  + name
                  + (hasType ? ":" + job.json().text(JobKey.GPU_TYPE) : "")
                  + ":"
                  + Math.ceilDiv(count, job.nodeCount()));
        });
    return entries.isEmpty() ? "N/A" : String.join(",", entries);
  }

  /** Lists the dependencies that are not yet satisfied. */
  private String dependencies(JsonValue job) {
    List<String> entries = new ArrayList<>();
    for (JsonValue dependency : job.get(JobKey.DEPENDENCIES).items()) {
      if (dependency.isTrue("met")) {
        continue;
      }
      String type =
          switch (dependency.text("kind", "")) {
            case "any" -> "afterany";
            case "each" -> "aftercorr";
            case "not_ok" -> "afternotok";
            case "start" -> "after";
            default -> "afterok";
          };
      entries.add(type + ":" + lookup.describe(dependency.text("id")));
    }
    if (job.isTrue(JobKey.SINGLETON)) {
      entries.add("singleton");
    }
    return entries.stream().map(entry -> entry + "(unfulfilled)").collect(Collectors.joining(","));
  }
}
