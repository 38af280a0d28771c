package dev.mosey.node.boot;

import dev.mosey.node.cluster.MembershipView;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.json.Json;
import dev.mosey.protocol.key.KeyDirectory;
import dev.mosey.protocol.key.RunNote;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Maintains the file through which local tools find this daemon. Runs on the main thread. */
final class RunFile {
  private static final Logger LOG = LoggerFactory.getLogger(Daemon.class);
  private final NodeName name;
  private final KeyDirectory keyDirectory;
  private final List<Path> restartFiles = new ArrayList<>();
  private boolean hasJoined;

  /** Null until the file has been written. */
  private RunNote note;

  /** The login socket is null unless this daemon serves the users of a multi-user cluster. */
  RunFile(NodeName name, KeyDirectory keyDirectory, Path loginSocket) {
    restartFiles.add(keyDirectory.restartingFile(name.value()));
    if (loginSocket != null) {
      restartFiles.add(Path.of(loginSocket + RunNote.RESTARTING_SUFFIX));
    }
    this.name = name;
    this.keyDirectory = keyDirectory;
  }

  /** Writes the file once the node has joined, and again after each address change. */
  void onMembershipChanged(MembershipView view, HttpPort.Urls urls) {
    hasJoined |= view.member();
    if (hasJoined) {
      write(urls.url(), urls.localUrl());
    }
  }

  /**
   * Lets tools use a node that is still waiting for its cluster. The empty URL marks that state.
   */
  void onJoinDelayed(HttpPort.Urls urls) {
    if (!hasJoined) {
      write("", urls.localUrl());
    }
  }

  private void write(String url, String localUrl) {
    if (note != null && note.url().equals(url)) {
      return;
    }
    restartFiles.forEach(file -> file.toFile().delete());
    note = RunNote.ofThisProcess(name.value(), url, localUrl);
    try {
      note.leave(keyDirectory);
    } catch (IOException e) {
      LOG.warn("event=no-run-note: commands need --node to find this node", e);
    }
  }

  /** Lets {@code mosixd start} wait for this process to exit. May be called from any thread. */
  void onStopping() {
    try {
      Files.write(
          keyDirectory.stoppingFile(name.value()),
          Json.bytes(RunNote.ofThisProcess(name.value(), /* url= */ "", /* localUrl= */ null)));
    } catch (IOException e) {
      LOG.debug("event=no-stopping-file", e);
    }
  }

  /** Makes local commands wait for the successor, which keeps this process's ID. */
  void onRestarting() {
    try {
      for (Path file : restartFiles) {
        Files.write(
            file,
            Json.bytes(RunNote.ofThisProcess(name.value(), /* url= */ "", /* localUrl= */ null)));
        Files.setAttribute(file, "unix:mode", 0644);
      }
    } catch (IOException e) {
      LOG.debug("event=no-restarting-file", e);
    }
  }

  void remove() {
    if (note != null) {
      note.remove(keyDirectory);
    }
  }
}
