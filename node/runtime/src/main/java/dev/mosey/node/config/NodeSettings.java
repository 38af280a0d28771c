package dev.mosey.node.config;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import dev.mosey.node.files.daemon.FilesSettings;
import dev.mosey.node.gateway.GatewaySettings;
import dev.mosey.node.keeper.KeeperSettings;
import dev.mosey.node.load.LoadSettings;
import dev.mosey.node.schedule.ScheduleSettings;
import dev.mosey.node.store.SharedSettings;
import dev.mosey.protocol.id.NodeName;
import java.nio.file.Path;
import java.util.Set;
import java.util.TreeSet;

/**
 * The settings of a node, read and checked. Most parts of the node have a record that is a
 * component here; {@link #read} shows which section of {@code reference.conf} each reads. {@code
 * HostSettings}, {@code StreamSettings} and {@code StoreSettings} are no components: they are read
 * from {@link #all}.
 *
 * @param name of this node
 * @param data its data directory
 * @param keyDirectory where the cluster's key is, and where running nodes leave a note for tools
 * @param roles {@code home}, {@code host} or both
 * @param network addresses and seeds
 * @param machine what it offers
 * @param cluster membership
 * @param shutdown bounds of stopping
 * @param policy figures of the pure decisions
 * @param keeper how bodies are kept
 * @param home bounds of the books
 * @param load sampling and gossip
 * @param schedule placing and moving
 * @param gateway bounds of the HTTP interface, and what a submit gets that does not say
 * @param files how the files of jobs are exported and mounted
 * @param sharing where the books of its home are
 * @param users whether several people share the cluster, and who has which part in it
 * @param unsafe what takes promises back, for proofs
 * @param given what was set anywhere but in {@code reference.conf}, Pekko's keys too
 */
public record NodeSettings(
    NodeName name,
    Path data,
    Path keyDirectory,
    Set<String> roles,
    NetworkSettings network,
    MachineSettings machine,
    ClusterSettings cluster,
    ShutdownSettings shutdown,
    PolicySettings policy,
    KeeperSettings keeper,
    HomeSettings home,
    LoadSettings load,
    ScheduleSettings schedule,
    GatewaySettings gateway,
    FilesSettings files,
    SharedSettings sharing,
    MultiUserSettings users,
    UnsafeSettings unsafe,
    Config given) {
  /** Role of a node that keeps books: what is submitted to it stays with it. */
  public static final String HOME = "home";

  /** Role of a node that runs processes. */
  public static final String HOST = "host";

  private static final Set<String> ROLES = Set.of(HOME, HOST);

  /** Every key with its value in force, Pekko's too. */
  public Config all() {
    return given.withFallback(ConfigFactory.defaultReference());
  }

  /** The same of a node on this machine. */
  public NodeSettings on(MachineSettings machine) {
    return new NodeSettings(
        name,
        data,
        keyDirectory,
        roles,
        network,
        machine,
        cluster,
        shutdown,
        policy,
        keeper,
        home,
        load,
        schedule,
        gateway,
        files,
        sharing,
        users,
        unsafe,
        given);
  }

  static NodeSettings read(ConfigSection mosd, DefaultPaths places, Config given) {
    NodeName name =
        mosd.isAuto("name")
            ? mosd.parsed("name", auto -> NodeName.of(places.shortHostName()))
            : mosd.parsed("name", NodeName::of);
    Set<String> roles = new TreeSet<>(mosd.list("role"));
    if (roles.isEmpty() || !ROLES.containsAll(roles)) {
      mosd.refuse(
          "role",
          "invalid value '" + String.join(",", roles) + "' for mosd.role",
          "use home, host or both");
    }
    MultiUserSettings users = MultiUserSettings.read(mosd.in("users"));
    return new NodeSettings(
        name,
        mosd.isAuto("data")
            ? places.dataDirectory(name == null ? "nameless" : name.value())
            : places.absolute(mosd.text("data")),
        mosd.isAuto("key-dir") ? places.keyDirectory() : places.absolute(mosd.text("key-dir")),
        Set.copyOf(roles),
        NetworkSettings.read(mosd),
        MachineSettings.read(mosd),
        ClusterSettings.read(mosd.in("cluster"), users.shared()),
        ShutdownSettings.read(mosd.in("shutdown")),
        PolicySettings.read(mosd),
        KeeperSettings.read(mosd.in("keeper")),
        HomeSettings.read(mosd.in("home")),
        LoadSettings.read(mosd.in("load")),
        ScheduleSettings.read(mosd.in("schedule"), mosd.in("guests")),
        GatewaySettings.read(mosd.in("gateway")),
        FilesSettings.read(mosd.in("files")),
        SharedSettings.read(mosd.in("store")),
        users,
        UnsafeSettings.read(mosd.in("unsafe")),
        given);
  }
}
