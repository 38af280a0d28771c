package dev.mosey.node.host;

import com.fasterxml.jackson.annotation.JsonAlias;
import com.fasterxml.jackson.annotation.JsonProperty;
import dev.mosey.node.keeper.KeeperHandoverState;
import dev.mosey.node.stream.StreamHandoverState;
import dev.mosey.policy.host.Guest;
import dev.mosey.policy.host.HostMachine;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.wire.Output;
import dev.mosey.protocol.wire.Report.OutputEnds;
import java.util.List;

/**
 * What the process host of one daemon hands to that of the next: the keeper with all bodies, and
 * what of each guest was only in memory.
 *
 * @param keeper goes on with the bodies
 * @param since the oldest session whose guests may be among them
 * @param carried the guests whose bodies run on
 * @param streams of attached programs, and of those that have ended and whose client does not know
 *     all yet; a version before this one left none
 */
public record HostHandoverState(
    KeeperHandoverState keeper,
    long since,
    List<Carried> carried,
    List<StreamHandoverState> streams) {
  public HostHandoverState {
    carried = List.copyOf(carried);
    streams = streams == null ? List.of() : List.copyOf(streams);
  }

  /**
   * A guest whose body runs on.
   *
   * @param guest as its host knows it
   * @param body under the keeper
   * @param taken how much of its output its home has
   * @param output what its home has not taken, in order
   * @param stopped why it was asked to end, or null; older daemons hand over only a text
   * @param rests whether it stands still for the owner of this machine
   * @param restedMillis for how long it has done so
   */
  public record Carried(
      Guest guest,
      Kept body,
      OutputEnds taken,
      List<Output> output,
      @JsonProperty("stop_reason") @JsonAlias("stopped") Reason stopped,
      boolean rests,
      long restedMillis) {
    /** One that has run all the time. */
    public Carried(Guest guest, Kept body, OutputEnds taken, List<Output> output, Reason stopped) {
      this(guest, body, taken, output, stopped, false, 0);
    }

    public Carried {
      output = List.copyOf(output);
    }
  }

  /**
   * A body without its daemon.
   *
   * @param body its number with the keeper; 0 = none runs, it is to be started from where it lies
   * @param pid of its first process; 0 = not told
   * @param cpuMillis used by what ran before it for the same guest
   * @param ended how it has ended, when only its files were still to be packed; else null
   * @param itself whether no wish of its host had a part in that, for certain
   * @param clientAhead where its output goes to a client and to its home: how much more of it the
   *     client has
   * @param stdout how many bytes it has written there; a version before this one did not say
   * @param stderr the same for standard error
   * @param mount the id of the mount of its home's files, or null
   */
  public record Kept(
      long body,
      long pid,
      long cpuMillis,
      Exit ended,
      boolean itself,
      long clientAhead,
      long stdout,
      long stderr,
      String mount) {
    /** One that runs, or is to be started. */
    public Kept(long body, long pid, long cpuMillis) {
      this(body, pid, cpuMillis, null, false, 0, 0, 0, null);
    }
  }

  HostMachine.Carried guests() {
    return new HostMachine.Carried(since, carried.stream().map(Carried::guest).toList());
  }
}
