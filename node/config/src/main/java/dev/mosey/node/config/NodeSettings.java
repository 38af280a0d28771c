package dev.mosey.node.config;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import dev.mosey.protocol.id.NodeName;
import java.nio.file.Path;
import java.util.Set;
import java.util.TreeSet;

/**
 * The validated settings of a node. Most subsystems have a component here; {@link #read} shows the
 * section for each. {@code HostSettings}, {@code StreamSettings} and {@code StoreSettings} are read
 * separately from {@link #effectiveConfig}.
 *
 * @param name the node name
 * @param data the data directory
 * @param keyDirectory holds the cluster key and the files through which tools find running nodes
 * @param roles {@code home}, {@code host} or both
 * @param network addresses and seeds
 * @param machine capacity, resources and labels
 * @param cluster membership and failure detection
 * @param shutdown shutdown timeouts
 * @param policy parameters of the policy module
 * @param keeper workload supervision
 * @param home limits of the home
 * @param load load sampling and gossip
 * @param schedule placement and migration
 * @param power sleep and waking
 * @param gateway HTTP API limits and submit defaults
 * @param files how the files of jobs are exported and mounted
 * @param system how installed software is copied between nodes
 * @param sharing where the home's job records are stored
 * @param users multi-user mode and user roles
 * @param unsafe switches that disable guarantees, for fault-injection tests
 * @param overrides everything set outside {@code reference.conf}, including Pekko's keys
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
    PowerSettings power,
    GatewaySettings gateway,
    FilesSettings files,
    SnapshotSettings system,
    SharedSettings sharing,
    MultiUserSettings users,
    UnsafeSettings unsafe,
    Config overrides) {
  /** The role of a node that stores and manages the jobs submitted to it. */
  public static final String HOME = "home";

  /** The role of a node that runs tasks. */
  public static final String HOST = "host";

  private static final Set<String> ROLES = Set.of(HOME, HOST);

  /** Returns the effective value of every key, including Pekko's. */
  public Config effectiveConfig() {
    return overrides.withFallback(ConfigFactory.defaultReference());
  }

  /** True if the setting, given relative to {@code mosd}, is {@code auto}. */
  public boolean isAuto(String key) {
    return ConfigSection.AUTO.equals(effectiveConfig().getAnyRef("mosd." + key));
  }

  public NodeSettings withMachine(MachineSettings machine) {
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
        power,
        gateway,
        files,
        system,
        sharing,
        users,
        unsafe,
        overrides);
  }

  static NodeSettings read(
      ConfigSection mosd, DefaultPaths defaultPaths, NodeName keptName, Config overrides) {
    NodeName name =
        mosd.isAuto("name")
            ? mosd.parse(
                "name",
                ignored -> keptName != null ? keptName : NodeName.of(defaultPaths.shortHostName()))
            : mosd.parse("name", NodeName::of);
    Set<String> roles = new TreeSet<>(mosd.list("role"));
    if (roles.isEmpty() || !ROLES.containsAll(roles)) {
      mosd.addError(
          "role",
          "invalid value '" + String.join(",", roles) + "' for mosd.role",
          "use home, host or both");
    }
    MultiUserSettings users = MultiUserSettings.read(mosd.subsection("users"));
    Path data =
        mosd.isAuto("data")
            ? defaultPaths.dataDirectory(name == null ? "nameless" : name.value())
            : defaultPaths.toAbsolutePath(mosd.text("data"));
    return new NodeSettings(
        name,
        data,
        mosd.isAuto("key-dir")
            ? defaultPaths.keyDirectory()
            : defaultPaths.toAbsolutePath(mosd.text("key-dir")),
        Set.copyOf(roles),
        NetworkSettings.read(mosd, data),
        MachineSettings.read(mosd),
        ClusterSettings.read(mosd.subsection("cluster"), users.shared()),
        ShutdownSettings.read(mosd.subsection("shutdown")),
        PolicySettings.read(mosd),
        KeeperSettings.read(mosd.subsection("keeper")),
        HomeSettings.read(mosd.subsection("home")),
        LoadSettings.read(mosd.subsection("load")),
        ScheduleSettings.read(
            mosd.subsection("schedule"), mosd.subsection("guests"), mosd.subsection("health")),
        PowerSettings.read(mosd.subsection("power")),
        GatewaySettings.read(mosd.subsection("gateway")),
        FilesSettings.read(mosd.subsection("files")),
        SnapshotSettings.read(mosd.subsection("system")),
        SharedSettings.read(mosd.subsection("store")),
        users,
        UnsafeSettings.read(mosd.subsection("unsafe")),
        overrides);
  }
}
