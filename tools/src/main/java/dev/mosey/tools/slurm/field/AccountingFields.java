package dev.mosey.tools.slurm.field;

import dev.mosey.tools.caller.Caller;
import dev.mosey.tools.json.JobKey;
import dev.mosey.tools.slurm.format.SlurmText;
import dev.mosey.tools.slurm.format.TimeFormat;
import dev.mosey.tools.slurm.job.JobState;
import dev.mosey.tools.slurm.job.SlurmJob;
import dev.mosey.tools.slurm.job.UserDirectory;
import dev.mosey.tools.slurm.option.OptionValues;
import dev.mosey.tools.slurm.option.Partitions;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;

/** Computes the fields of sacct. Fields for which Mosey has no data are empty. */
public final class AccountingFields {
  /** The catalog for {@code AccountingTable}. The last line has fields of newer Slurm versions. */
  public static final String CATALOG =
      """
      Account AdminComment:15 AllocCPUS AllocNodes AllocTRES AssocID:7 AveCPU AveCPUFreq
      AveDiskRead:14 AveDiskWrite:14 AvePages AveRSS AveVMSize BlockID:16 Cluster Comment:14
      Constraints:19 ConsumedEnergy:14 ConsumedEnergyRaw:17 Container:19 CPUTime CPUTimeRAW
      DBIndex:-10 DerivedExitCode:15 Elapsed ElapsedRaw Eligible:19 End:19 ExitCode:8 Flags:19 GID:6
      Group:9 JobID:-12 JobIDRaw:-12 JobName Layout:9 MaxDiskRead:12 MaxDiskReadNode:15
      MaxDiskReadTask:15 MaxDiskWrite:12 MaxDiskWriteNode:16 MaxDiskWriteTask:16 MaxPages:8
      MaxPagesNode:12 MaxPagesTask:14 MaxRSS MaxRSSNode MaxRSSTask MaxVMSize MaxVMSizeNode:14
      MaxVMSizeTask:14 McsLabel:12 MinCPU MinCPUNode MinCPUTask NCPUS NNodes:8 NodeList:15 NTasks:8
      Partition Priority QOS QOSRAW:6 Reason:22 ReqCPUFreq ReqCPUFreqGov:13 ReqCPUFreqMax:13
      ReqCPUFreqMin:13 ReqCPUS:8 ReqMem ReqNodes:8 ReqTRES Reservation:20 ReservationId:8 Reserved
      ResvCPU ResvCPURAW Start:19 State Submit:19 SubmitLine:20 Suspended SystemComment:15 SystemCPU
      Timelimit TimelimitRaw:10 TotalCPU TRESUsageInAve:14 TRESUsageInMax:14 TRESUsageInMaxNode:18
      TRESUsageInMaxTask:18 TRESUsageInMin:14 TRESUsageInMinNode:18 TRESUsageInMinTask:18
      TRESUsageInTot:14 TRESUsageOutAve:15 TRESUsageOutMax:15 TRESUsageOutMaxNode:19
      TRESUsageOutMaxTask:19 TRESUsageOutMin:15 TRESUsageOutMinNode:19 TRESUsageOutMinTask:19
      TRESUsageOutTot:15 UID:6 User:9 UserCPU WCKey WCKeyID WorkDir:20
      Planned PlannedCPU PlannedCPURAW Restarts:8 StdErr:20 StdIn:20 StdOut:20
      """;

  private final TimeFormat times;
  private final UserDirectory users = new UserDirectory();
  private final boolean convertsUnits;

  /** The unit for all sizes, or empty to choose one for each value. */
  private final String unit;

  public AccountingFields(Caller caller, OptionValues options) {
    times = new TimeFormat(caller);
    convertsUnits = !options.has("noconvert");
    unit = options.text("units", "").toUpperCase(Locale.ROOT);
    if (options.has("units") && !unit.matches("[" + SlurmText.UNITS + "]B?")) {
      throw options.invalid("units", "expected K, M, G, T or P");
    }
  }

  /** Returns the value of a field, given its canonical name. */
  public String format(SlurmJob job, String field) {
    boolean isAllocated = !job.host().isEmpty();
    return switch (field) {
      case "JobID" -> job.id();
      case "JobIDRaw" -> job.number();
      case "JobName" -> job.name();
      case "User" -> job.user();
      case "UID" -> users.find(job.user()).uid();
      case "Group" -> users.find(job.user()).group();
      case "GID" -> users.find(job.user()).gid();
      case "Account", "QOS", "Comment", "Reservation", "WCKey" ->
          job.setting(field.toLowerCase(Locale.ROOT), "");
      case "Partition" -> Partitions.ofJob(job.json());
      case "Cluster" -> SlurmText.CLUSTER;
      case "Constraints" -> job.features();
      case "State" ->
          (job.state() == JobState.CF || (job.state() == JobState.CG && !job.isReturning())
                  ? JobState.R
                  : job.state())
              .longName();
      case "Reason" -> job.reason();
      case "ExitCode", "DerivedExitCode" -> job.exitCode() + ":" + job.exitSignal();
      case "Submit" -> times.format(job.submitted(), "Unknown");
      case "Eligible" -> times.format(job.isHeld() ? null : job.eligible(), "Unknown");
      case "Start" -> times.format(job.started(), "Unknown");
      case "End" -> times.format(job.ended(), "Unknown");
      case "Elapsed" -> SlurmText.duration(job.elapsedSeconds());
      case "ElapsedRaw" -> Long.toString(job.elapsedSeconds());
      case "Timelimit" -> SlurmText.duration(job.limitSeconds());
      case "TimelimitRaw" ->
          job.limitSeconds() == null
              ? "UNLIMITED"
              : Long.toString(Math.ceilDiv(job.limitSeconds(), 60));
      case "Reserved", "Planned" -> SlurmText.duration(job.pendingSecondsSince(job.eligible()));
      case "ResvCPU", "PlannedCPU" ->
          SlurmText.duration(job.pendingSecondsSince(job.eligible()) * job.cores());
      case "ResvCPURAW", "PlannedCPURAW" ->
          Long.toString(job.pendingSecondsSince(job.eligible()) * job.cores());
      case "CPUTime" -> SlurmText.duration(job.elapsedSeconds() * job.cores());
      case "CPUTimeRAW" -> Long.toString(job.elapsedSeconds() * job.cores());
      case "TotalCPU" -> SlurmText.cpuTime(job.cpuSeconds());
      case "NodeList" -> isAllocated ? String.join(",", job.hosts()) : "None assigned";
      case "NNodes", "ReqNodes" -> Integer.toString(job.nodeCount());
      case "AllocNodes" -> isAllocated ? format(job, "NNodes") : "0";
      case "NCPUS", "AllocCPUS", "ReqCPUS" -> Long.toString(job.cores());
      case "NTasks" -> job.setting("ntasks", format(job, "NNodes"));
      case "ReqMem" -> size(job.memoryMb() * 1024, 'M');
      case "ReqTRES" -> join(new TreeMap<>(trackedResources(job)));
      case "AllocTRES" -> isAllocated ? format(job, "ReqTRES") : "";
      case "MaxRSS" -> job.peakBytes() == 0 ? "" : size(job.peakBytes() / 1024, 'K');
      // The memory of a multi-node job is a total.
      case "MaxRSSNode" -> job.peakBytes() == 0 || job.nodeCount() > 1 ? "" : job.host();
      case "Priority" -> job.json().text(JobKey.PRIORITY, "50");
      case "Restarts" -> job.json().text(JobKey.RESTARTS, "0");
      case "WorkDir" -> job.json().text(JobKey.CWD, "");
      case "StdIn", "StdOut", "StdErr" -> job.file(field.toLowerCase(Locale.ROOT));
      default -> "";
    };
  }

  String size(long kilobytes, char recordedUnit) {
    if (!unit.isEmpty()) {
      return SlurmText.size(kilobytes, unit.charAt(0));
    }
    return convertsUnits ? SlurmText.size(kilobytes) : SlurmText.size(kilobytes, recordedUnit);
  }

  /** Returns the job's trackable resources (TRES), in the order of squeue. */
  Map<String, Object> trackedResources(SlurmJob job) {
    Map<String, Object> resources = new LinkedHashMap<>();
    resources.put("cpu", job.cores());
    if (job.memoryMb() > 0) {
      resources.put("mem", format(job, "ReqMem"));
    }
    resources.put("node", job.nodeCount());
    resources.put("billing", job.cores());
    job.genericResources().forEach((name, count) -> resources.put("gres/" + name, count));
    return resources;
  }

  static String join(Map<String, Object> resources) {
    return resources.entrySet().stream()
        .map(entry -> entry.getKey() + "=" + entry.getValue())
        .collect(Collectors.joining(","));
  }
}
