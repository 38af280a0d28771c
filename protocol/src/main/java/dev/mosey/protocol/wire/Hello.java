package dev.mosey.protocol.wire;

import com.fasterxml.jackson.annotation.JsonInclude;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.Resources;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * The handshake with which a node introduces itself: to seeds and known members before it joins,
 * and later to each new member. The recipient replies with its own hello.
 *
 * @param books the id of the sender's job records
 * @param protocol the highest protocol version that the sender supports
 * @param capabilities the sender's optional features; two nodes may use those that both support
 * @param settings a digest of the settings on which all members must agree
 * @param inCluster true if the sender is a member of a cluster
 * @param members the sender's current or remembered members; only the lowest names in a very large
 *     cluster
 * @param httpUrl the URL of the sender's HTTP API
 * @param streamAddress the HOST:PORT of the dedicated stream port for nodes of the first release;
 *     empty until the sender meets one
 * @param knock the sender's increasing discovery round number, which a reply echoes
 * @param supports in a reply from a non-member, its vote for the cluster's founder; null if it
 *     cannot vote
 * @param refusal a one-line reason why the recipient may not join, or null
 * @param answer true for a reply, which must not be answered
 * @param size the full number of members; 0 from the first release, which lists them all
 * @param knowsYou whether the recipient is one of those members; null if unknown or not sent
 * @param refusalCause the code for {@code refusal}
 * @param details more about the sender; {@link Details#NONE} from older nodes
 */
public record Hello(
    BooksId books,
    int protocol,
    Set<String> capabilities,
    String settings,
    boolean inCluster,
    Set<NodeName> members,
    String httpUrl,
    String streamAddress,
    long knock,
    NodeName supports,
    String refusal,
    boolean answer,
    int size,
    Boolean knowsYou,
    Cause refusalCause,
    Details details)
    implements WireMessage {
  /**
   * The part of a hello that older nodes do not send.
   *
   * @param version the sender's Mosey version
   * @param hostName its machine's host name, by which peers look for it after an address change
   * @param daemonId a random id of the running daemon, which a copy of its disk does not share
   * @param moves how often that daemon has changed its address
   * @param obstacle a one-line reason why the sender cannot join at present, or null
   * @param peers in a reply to a non-member, the HOST:PORT of the nodes that the sender can reach,
   *     by name
   * @param absent in a member's reply to a new node, the known nodes that the sender cannot reach
   */
  public record Details(
      String version,
      String hostName,
      String daemonId,
      int moves,
      String obstacle,
      Map<String, String> peers,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) List<AbsentNode> absent) {
    public static final Details NONE = new Details(null, null, null, 0, null, Map.of());

    public Details {
      peers = peers == null ? Map.of() : Map.copyOf(peers);
      absent = absent == null ? List.of() : List.copyOf(absent);
    }

    /** Creates details that name no absent nodes. */
    public Details(
        String version,
        String hostName,
        String daemonId,
        int moves,
        String obstacle,
        Map<String, String> peers) {
      this(version, hostName, daemonId, moves, obstacle, peers, List.of());
    }
  }

  /**
   * A node that belongs to the cluster, but is off or cut off.
   *
   * @param address its last known HOST:PORT
   * @param storeId the id of its job records
   * @param hostName the host name of its machine, or null if unknown
   * @param hostOnly true if it stores no jobs
   * @param awaySinceMillis when it became unreachable, in epoch milliseconds
   * @param resources the resources that it last published
   * @param shutDown true if it announced its departure
   */
  public record AbsentNode(
      NodeName name,
      String address,
      String storeId,
      String hostName,
      boolean hostOnly,
      long awaySinceMillis,
      Resources resources,
      boolean shutDown) {}

  /** Copies the sets, and derives the cause of a refusal if an older node sent no code. */
  public Hello {
    capabilities = Set.copyOf(capabilities);
    members = Set.copyOf(members);
    refusalCause = Cause.resolve(refusalCause, refusal);
    details = details == null ? Details.NONE : details;
  }

  /** Creates the message as an older node sends it, without details. */
  public Hello(
      BooksId books,
      int protocol,
      Set<String> capabilities,
      String settings,
      boolean inCluster,
      Set<NodeName> members,
      String httpUrl,
      String streamAddress,
      long knock,
      NodeName supports,
      String refusal,
      boolean answer,
      int size,
      Boolean knowsYou,
      Cause refusalCause) {
    this(
        books,
        protocol,
        capabilities,
        settings,
        inCluster,
        members,
        httpUrl,
        streamAddress,
        knock,
        supports,
        refusal,
        answer,
        size,
        knowsYou,
        refusalCause,
        Details.NONE);
  }

  /** Creates the message as an older node sends it, without a code. */
  public Hello(
      BooksId books,
      int protocol,
      Set<String> capabilities,
      String settings,
      boolean inCluster,
      Set<NodeName> members,
      String httpUrl,
      String streamAddress,
      long knock,
      NodeName supports,
      String refusal,
      boolean answer,
      int size,
      Boolean knowsYou) {
    this(
        books,
        protocol,
        capabilities,
        settings,
        inCluster,
        members,
        httpUrl,
        streamAddress,
        knock,
        supports,
        refusal,
        answer,
        size,
        knowsYou,
        /* refusalCause= */ null);
  }
}
