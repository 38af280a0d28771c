package dev.mosey.node.schedule;

import dev.mosey.node.store.AtomicFile;
import dev.mosey.node.store.StoreException;
import dev.mosey.policy.host.HostInput.Mode;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Persists a node's mode and migration switches in the file {@code mode} in the data directory. */
public final class NodeModeFile {
  private static final Logger LOG = LoggerFactory.getLogger(NodeModeFile.class);

  private static final String STAY = "stay";
  private static final String OWN_STAY = "lstay";

  private final AtomicFile file;

  /** Uses the given data directory, which must exist. */
  public NodeModeFile(Path dataDirectory) {
    this.file = new AtomicFile(dataDirectory.resolve("mode"));
  }

  /**
   * The node settings that an operator can switch at run time.
   *
   * @param mode determines which tasks the node accepts
   * @param stay true if no task may migrate away automatically
   * @param ownStay true if the local home's tasks may not migrate away automatically
   */
  record Switches(Mode mode, boolean stay, boolean ownStay) {
    static final Switches DEFAULT = new Switches(Mode.OPEN, false, false);

    /** True if the node offers capacity to any home. */
    boolean invites() {
      return mode == Mode.OPEN || isolated();
    }

    boolean isolated() {
      return mode == Mode.ISOLATED;
    }

    /** Returns a copy with the request's non-null values applied. */
    Switches with(Scheduler.SetMode wish) {
      return new Switches(
          wish.mode() == null ? mode : wish.mode(),
          wish.stay() == null ? stay : wish.stay(),
          wish.ownStay() == null ? ownStay : wish.ownStay());
    }

    @Override
    public String toString() {
      return mode.word()
          + (stay
              ? "; tasks will not migrate away"
              : ownStay ? "; its own tasks will not migrate away" : "");
    }
  }

  Switches read() {
    try {
      List<String> words = List.of(file.readText().orElse("").strip().split(" "));
      return Arrays.stream(Mode.values())
          .filter(mode -> mode.word().equals(words.getFirst()))
          .map(mode -> new Switches(mode, words.contains(STAY), words.contains(OWN_STAY)))
          .findFirst()
          .orElse(Switches.DEFAULT);
    } catch (StoreException damaged) {
      LOG.warn("event=file-unreadable file={} reason={}", file.path(), damaged.getMessage());
      return Switches.DEFAULT;
    }
  }

  void keep(Switches switches) {
    try {
      String stay = switches.stay() ? " " + STAY : "";
      file.writeText(
          switches.mode().word() + stay + (switches.ownStay() ? " " + OWN_STAY : "") + "\n");
    } catch (StoreException failed) {
      LOG.warn("event=file-not-kept file={} reason={}", file.path(), failed.getMessage());
    }
  }
}
