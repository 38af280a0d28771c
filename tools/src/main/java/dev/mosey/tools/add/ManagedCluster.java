package dev.mosey.tools.add;

import dev.mosey.protocol.id.NodeAddress;
import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.client.Pages;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.json.NodeKey;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** The cluster whose machines {@code moskey upgrade} and {@code moskey remove} change. */
final class ManagedCluster {
  private static final long POLL_MILLIS = 250;

  private final CommandContext context;
  private final String fingerprint;
  private final boolean isService;
  private final Connector connector;

  ManagedCluster(CommandContext context) {
    this.context = context;
    boolean hasServiceKeys = context.keys().selectService();
    // Creating the client selects the credentials.
    context.client();
    this.fingerprint = context.keys().material().fingerprint();
    this.isService = hasServiceKeys || context.keys().isMultiUserKey(context.keys().material());
    this.connector = new Connector(context, Installation.current(), isService);
  }

  /** Returns all known nodes by name. */
  Map<String, JsonValue> nodes() {
    Map<String, JsonValue> nodes = new LinkedHashMap<>();
    Pages.fetchAll(context.client(), "/nodes", Long.MAX_VALUE)
        .get("items")
        .items()
        .forEach(node -> nodes.put(node.text(NodeKey.NAME), node));
    return nodes;
  }

  static boolean isUp(JsonValue node) {
    return node != null && "up".equals(node.text(NodeKey.STATE));
  }

  /** True if the node runs on this machine. */
  boolean isLocal(String name) {
    return name.equals(context.client().current().node())
        || context.keys().runningNodes().stream().anyMatch(note -> note.name().equals(name));
  }

  /** Logs in. If the host is a node's name that ssh cannot use, tries the node's address. */
  SshLogin login(SshDestination destination) {
    if (isLocal(destination.host())) {
      return connector.loginLocally();
    }
    try {
      return connector.login(destination);
    } catch (Failure nameFailure) {
      JsonValue node = nodes().get(destination.host());
      if (isUp(node) && node.has(NodeKey.ADDRESS)) {
        String address =
            NodeAddress.parse(node.text(NodeKey.ADDRESS).replaceFirst(".*@", "")).host();
        for (String knownAs : List.of(destination.host(), address)) {
          try {
            return connector.login(
                destination, List.of("-o", "HostName=" + address, "-o", "HostKeyAlias=" + knownAs));
          } catch (Failure addressFailure) {
            nameFailure.addSuppressed(addressFailure);
          }
        }
      }
      throw nameFailure;
    }
  }

  /** Reads a machine's facts, and checks that it is the intended member of this cluster. */
  RemoteMachine inspect(SshLogin login, SshDestination destination) {
    RemoteMachine machine = login.readFacts();
    if (isService) {
      AddStep.checkCanRunService(machine, destination);
    }
    machine.checkMember(fingerprint);
    if (isUp(nodes().get(destination.host()))
        && !machine.nodeNames().contains(destination.host())) {
      throw Failure.refused(
          "ssh reached a machine that does not run the node " + destination.host(),
          "give the machine's address, which 'mosctl whois' shows");
    }
    return machine;
  }

  /** Waits until a node is up, or until it is not. Returns false on a timeout. */
  boolean awaitState(String name, boolean shouldBeUp, double timeoutSeconds) {
    long deadlineNanos = System.nanoTime() + (long) (timeoutSeconds * 1e9);
    while (isUp(nodes().get(name)) != shouldBeUp) {
      if (System.nanoTime() > deadlineNanos) {
        return false;
      }
      try {
        // sleeps because the API has no notification of membership changes
        Thread.sleep(POLL_MILLIS);
      } catch (InterruptedException e) {
        throw Failure.refused("interrupted", /* hint= */ null);
      }
    }
    return true;
  }
}
