package dev.mosey.node.cluster;

import com.fasterxml.jackson.core.JsonProcessingException;
import dev.mosey.node.cluster.address.PeerLocator;
import dev.mosey.protocol.id.NodeAddress;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.json.Json;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * Stores the known members in the node's data directory. After a restart, the node uses them to
 * find its cluster regardless of startup order, rather than founding a second one.
 */
public final class MemberFile {

  private final Supplier<Optional<String>> reader;
  private final Function<String, CompletableFuture<Void>> writer;
  private volatile List<KnownMember> storedMembers = List.of();
  private boolean firstStart;
  private volatile CompletableFuture<Void> lastWrite = CompletableFuture.completedFuture(null);

  /**
   * A member that this node has met.
   *
   * @param address its last known cluster address, as HOST:PORT
   * @param storeId the id of its job records; a node with the same name and another id is a
   *     different node
   * @param hostName the host name of its machine, or null if unknown
   * @param hostOnly true if it lacks the home role, so that it has no jobs to lose
   * @param awaySinceMillis when it became unreachable, in epoch milliseconds, or 0
   * @param resources the resources that it last published; older versions stored none
   * @param shutDown true if it announced its departure
   */
  public record KnownMember(
      NodeName name,
      String address,
      String storeId,
      String hostName,
      boolean hostOnly,
      long awaySinceMillis,
      Resources resources,
      boolean shutDown) {
    public KnownMember {
      resources = Objects.requireNonNullElse(resources, Resources.NONE);
    }

    KnownMember withAbsence(long sinceMillis, boolean wasShutDown) {
      return new KnownMember(
          name, address, storeId, hostName, hostOnly, sinceMillis, resources, wasShutDown);
    }

    PeerLocator.Peer toPeer() {
      return new PeerLocator.Peer(NodeAddress.parse(address), hostName);
    }
  }

  private record Content(List<KnownMember> members) {}

  /**
   * Creates an instance that accesses the file through callbacks.
   *
   * @param reader returns the content, or empty if the file does not exist
   * @param writer replaces the content in the background, and completes once it is durable
   */
  public MemberFile(
      Supplier<Optional<String>> reader, Function<String, CompletableFuture<Void>> writer) {
    this.reader = reader;
    this.writer = writer;
  }

  /**
   * Returns the stored members, or an empty list on the first start.
   *
   * @throws IllegalArgumentException if the file cannot be parsed
   */
  List<KnownMember> read() {
    if (!lastWrite.isDone() || lastWrite.isCompletedExceptionally()) {
      return storedMembers;
    }
    Optional<String> text = reader.get();
    firstStart = text.isEmpty();
    if (firstStart) {
      return List.of();
    }
    byte[] bytes = text.get().getBytes(java.nio.charset.StandardCharsets.UTF_8);
    storedMembers = List.copyOf(Json.parse(bytes, Content.class).members());
    return storedMembers;
  }

  /** Returns the members last read or written. May be called from any thread. */
  List<KnownMember> stored() {
    return storedMembers;
  }

  /** True if this node has never met a peer. Forgetting all peers does not make it true again. */
  boolean isFirstStart() {
    return firstStart;
  }

  /**
   * Writes the members if they have changed. Never blocks.
   *
   * @return completes once the file has this content
   */
  CompletableFuture<Void> write(Collection<KnownMember> members) {
    List<KnownMember> sortedMembers = new ArrayList<>(members);
    sortedMembers.sort(java.util.Comparator.comparing(KnownMember::name));
    if (sortedMembers.equals(storedMembers) && !lastWrite.isCompletedExceptionally()) {
      return lastWrite;
    }
    try {
      lastWrite =
          writer.apply(
              Json.MAPPER
                  .writerWithDefaultPrettyPrinter()
                  .writeValueAsString(new Content(sortedMembers)));
      storedMembers = sortedMembers;
      firstStart = false;
      return lastWrite;
    } catch (JsonProcessingException e) {
      return CompletableFuture.failedFuture(e);
    }
  }
}
