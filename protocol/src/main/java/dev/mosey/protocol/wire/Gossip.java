package dev.mosey.protocol.wire;

import com.fasterxml.jackson.annotation.JsonInclude;
import dev.mosey.protocol.load.LoadReport;
import dev.mosey.protocol.load.TuneSet;
import java.util.List;

/**
 * One message of the randomized gossip protocol.
 *
 * @param window the sender's freshest load reports, each with its age when sent
 * @param tunes the sender's tunes; the higher version wins
 * @param use the users' recent usage at each home; absent from older nodes
 */
public record Gossip(
    List<LoadReport> window,
    TuneSet tunes,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) List<HomeUse> use)
    implements WireMessage {
  /** Copies the lists. */
  public Gossip {
    window = List.copyOf(window);
    use = use == null ? List.of() : List.copyOf(use);
  }

  /** Creates a message without usage data. */
  public Gossip(List<LoadReport> window, TuneSet tunes) {
    this(window, tunes, List.of());
  }
}
