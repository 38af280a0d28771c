package dev.mosey.node.schedule;

import dev.mosey.node.store.AtomicFile;
import dev.mosey.node.store.StoreException;
import dev.mosey.policy.host.HostInput.Mode;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The switches of a node, kept over restarts in the file {@code mode} of the data directory. */
public final class NodeModeFile {
  private static final Logger LOG = LoggerFactory.getLogger(NodeModeFile.class);

  private static final String STAY = "stay";
  private static final String OWN_STAY = "lstay";

  private final AtomicFile file;

  /** In that directory, which exists. */
  public NodeModeFile(Path dataDirectory) {
    this.file = new AtomicFile(dataDirectory.resolve("mode"));
  }

  /**
   * All switches.
   *
   * @param mode whom it lets in
   * @param stay whether processes stay
   * @param ownStay whether those stay whose home is here
   */
  record Switches(Mode mode, boolean stay, boolean ownStay) {
    static final Switches DEFAULT = new Switches(Mode.OPEN, false, false);

    /** Whether anybody is invited. */
    boolean invites() {
      return mode == Mode.OPEN || isolated();
    }

    boolean isolated() {
      return mode == Mode.ISOLATED;
    }

    /** As they are after that wish. */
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
