package dev.mosey.node.host.workload;

import com.fasterxml.jackson.annotation.JsonAlias;
import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonProperty;
import dev.mosey.node.keeper.DetachedKeeper;
import dev.mosey.node.stream.StreamHandoverState;
import dev.mosey.policy.host.Guest;
import dev.mosey.policy.host.HostMachine;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.wire.Output;
import dev.mosey.protocol.wire.Report.OutputEnds;
import java.util.List;

/**
 * The state that a process host passes to the next daemon: the keeper with its workloads, and each
 * guest's in-memory state.
 *
 * @param keeper the keeper, which keeps running the workloads
 * @param since the oldest session that may have started one of the guests
 * @param carried the guests whose workloads keep running
 * @param streams the streams of attached programs, including exited ones whose client has not
 *     received everything; absent in the state of older versions
 */
public record HostHandoverState(
    DetachedKeeper keeper,
    long since,
    List<GuestState> carried,
    List<StreamHandoverState> streams) {
  public HostHandoverState {
    carried = List.copyOf(carried);
    streams = streams == null ? List.of() : List.copyOf(streams);
  }

  /**
   * A guest whose workload keeps running.
   *
   * @param guest the host's record of the guest
   * @param body the workload's state
   * @param taken the output offsets that the home has acknowledged
   * @param output the unacknowledged output, in order
   * @param stopped why the guest was asked to terminate, or null; older daemons pass only a text
   * @param rests true if the guest is suspended for the machine's owner
   * @param restedMillis the total time suspended
   */
  public record GuestState(
      Guest guest,
      WorkloadState body,
      OutputEnds taken,
      List<Output> output,
      @JsonProperty("stop_reason") @JsonAlias("stopped") Reason stopped,
      boolean rests,
      long restedMillis) {
    /** Creates the state of a guest that has never been suspended. */
    public GuestState(
        Guest guest,
        WorkloadState workload,
        OutputEnds ackedOffsets,
        List<Output> output,
        Reason stopped) {
      this(guest, workload, ackedOffsets, output, stopped, false, 0);
    }

    public GuestState {
      output = List.copyOf(output);
    }
  }

  /**
   * The state needed to adopt a workload.
   *
   * @param body the keeper's workload ID, or 0 if the program must be respawned from its directory
   * @param pid the main process, or 0 if not yet known
   * @param cpuMillis CPU time used by earlier spawns of the same attempt
   * @param ended the exit status if only the result files remain to be stored, otherwise null
   * @param itself true if the host certainly did not cause that exit
   * @param clientAhead how many more output bytes the client has acknowledged than the home, if
   *     both receive output
   * @param stdout bytes written to stdout; absent in the state of older versions
   * @param stderr the same for stderr
   * @param mount the ID of the mount of the home's files, or null
   * @param lastingSets the instruction sets of a live job's own programs
   * @param lane the directory of the lane that the task has taken over, or null
   */
  public record WorkloadState(
      long body,
      long pid,
      long cpuMillis,
      Exit ended,
      boolean itself,
      long clientAhead,
      long stdout,
      long stderr,
      String mount,
      @JsonInclude(JsonInclude.Include.NON_DEFAULT) long lastingSets,
      @JsonInclude(JsonInclude.Include.NON_NULL) String lane) {
    /** Creates the state of a workload that has not exited. */
    public WorkloadState(long workload, long pid, long cpuMillis) {
      this(workload, pid, cpuMillis, null, false, 0, 0, 0, null, 0, null);
    }
  }

  public HostMachine.HandoverState guests() {
    return new HostMachine.HandoverState(since, carried.stream().map(GuestState::guest).toList());
  }
}
