package dev.mosey.node.gateway;

import dev.mosey.node.cluster.ClusterLifecycle;
import dev.mosey.node.cluster.RecordStore;
import dev.mosey.node.cluster.Transport;
import dev.mosey.node.config.ConfigProblems;
import dev.mosey.node.config.NodeSettings;
import dev.mosey.node.config.SettingsLoader;
import dev.mosey.node.files.daemon.FileService;
import dev.mosey.node.gateway.events.Events;
import dev.mosey.node.power.PowerState;
import dev.mosey.node.query.NodeActors;
import dev.mosey.node.query.NodeBlobs;
import dev.mosey.node.route.Route;
import dev.mosey.node.stream.AttachedStreams;
import dev.mosey.node.user.Users;
import dev.mosey.protocol.api.FeaturesView;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.json.Json;
import dev.mosey.protocol.wire.WireMessage;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.apache.pekko.actor.testkit.typed.javadsl.ActorTestKit;
import org.apache.pekko.actor.typed.ActorSystem;

/** Provides the route table of a real gateway. The handlers have no node behind them. */
public final class TestRoutes {
  private static List<Route> routes;

  private TestRoutes() {}

  /** Returns all routes in matching order. */
  public static synchronized List<Route> all(Path temporaryDirectory) {
    if (routes == null) {
      routes = read(temporaryDirectory);
    }
    return routes;
  }

  private static List<Route> read(Path directory) {
    Map<String, Object> flags =
        Map.of("name", "alpha", "key-dir", directory.toString(), "data", directory.toString());
    NodeSettings settings = SettingsLoader.load(flags, null, Map.of(), new ConfigProblems());
    ActorTestKit kit = ActorTestKit.create();
    try (FileService files =
        new FileService(
            settings.name(),
            settings.files(),
            Users.SINGLE_USER,
            directory,
            List.of(),
            /* reserveBytes= */ 0,
            null,
            Runnable::run)) {
      return new Gateway(kit.system(), dependencies(kit.system(), settings, files), task -> {})
          .routes();
    } finally {
      kit.shutdownTestKit();
    }
  }

  /** Omits the dependencies that only handlers use. */
  private static Gateway.Dependencies dependencies(
      ActorSystem<?> system, NodeSettings settings, FileService files) {
    HostId self = new HostId(settings.name(), 1);
    RecordStore members =
        new RecordStore(
            settings.name(),
            name -> Optional.empty(),
            text -> CompletableFuture.completedFuture(null));
    return new Gateway.Dependencies(
        new NodeActors(
            system.ignoreRef(), system.ignoreRef(), system.ignoreRef(), system.ignoreRef()),
        new DiscardingTransport(self),
        new ClusterLifecycle(
            new ClusterLifecycle.Dependencies(
                settings,
                /* key= */ null,
                /* transport= */ null,
                members,
                Set.of(),
                /* isRelocated= */ false,
                view -> {},
                reason -> {})),
        new Events(self, 1, InstantSource.system()),
        new NodeBlobs(null, null, null),
        /* output= */ null,
        /* history= */ null,
        () -> true,
        /* isHome= */ true,
        Json.parse(Json.bytes(Map.of()), FeaturesView.OfNode.class),
        /* key= */ null,
        settings.users(),
        "ann",
        Set.of(),
        settings.gateway(),
        InstantSource.system(),
        /* daemon= */ null,
        /* probe= */ null,
        new AttachedStreams(null, null, null),
        settings.data(),
        Users.SINGLE_USER,
        /* isDeputy= */ false,
        files,
        /* software= */ null,
        new PowerState());
  }

  private record DiscardingTransport(HostId self) implements Transport {
    @Override
    public void send(NodeName recipient, WireMessage message) {}
  }
}
