package dev.mosey.node.store.rocks;

import dev.mosey.node.store.disk.StoreSettings;
import dev.mosey.node.store.table.Commit.Family;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import org.rocksdb.BlockBasedTableConfig;
import org.rocksdb.BloomFilter;
import org.rocksdb.Cache;
import org.rocksdb.ColumnFamilyDescriptor;
import org.rocksdb.ColumnFamilyOptions;
import org.rocksdb.CompressionType;
import org.rocksdb.DBOptions;
import org.rocksdb.InfoLogLevel;
import org.rocksdb.LRUCache;
import org.rocksdb.Statistics;
import org.rocksdb.WALRecoveryMode;

/** RocksDB's settings, with the native objects that must outlive the database. */
final class RocksOptions implements AutoCloseable {
  private static final long INFO_LOG_BYTES = 1 << 20;
  private static final int BLOOM_BITS_PER_KEY = 10;

  private final DBOptions database;
  private final Cache cache;
  private final BloomFilter filter = new BloomFilter(BLOOM_BITS_PER_KEY);
  private final List<ColumnFamilyDescriptor> columnFamilies = new ArrayList<>();
  private final Statistics statistics;

  RocksOptions(StoreSettings.Books settings, boolean withStatistics) {
    cache = new LRUCache(settings.cacheBytes());
    statistics = withStatistics ? new Statistics() : null;
    database =
        new DBOptions()
            .setCreateIfMissing(true)
            .setCreateMissingColumnFamilies(true)
            .setParanoidChecks(true)
            // The default mode silently stops recovery at the first corrupt record.
            .setWalRecoveryMode(WALRecoveryMode.TolerateCorruptedTailRecords)
            .setMaxOpenFiles(settings.openFilesMax())
            // Keep unsynced data in the process, so that a crash loses it as a power failure would.
            .setManualWalFlush(!settings.syncEnabled())
            .setMaxTotalWalSize(settings.logBytesMax())
            .setMaxBackgroundJobs(2)
            .setMaxLogFileSize(INFO_LOG_BYTES)
            .setKeepLogFileNum(2)
            .setInfoLogLevel(InfoLogLevel.WARN_LEVEL)
            .setStatsDumpPeriodSec(0)
            .setStatsPersistPeriodSec(0)
            .setMaxManifestFileSize(INFO_LOG_BYTES);
    if (statistics != null) {
      database.setStatistics(statistics);
    }
    for (Family family : Family.embedded()) {
      columnFamilies.add(
          new ColumnFamilyDescriptor(
              family.columnFamily().getBytes(StandardCharsets.US_ASCII),
              new ColumnFamilyOptions()
                  .setWriteBufferSize(settings.memtableBytes())
                  .setCompressionType(CompressionType.NO_COMPRESSION)
                  .setTableFormatConfig(
                      new BlockBasedTableConfig().setBlockCache(cache).setFilterPolicy(filter))));
    }
  }

  DBOptions database() {
    return database;
  }

  List<ColumnFamilyDescriptor> columnFamilies() {
    return columnFamilies;
  }

  Statistics statistics() {
    return statistics;
  }

  @Override
  public void close() {
    columnFamilies.forEach(column -> column.getOptions().close());
    database.close();
    filter.close();
    cache.close();
    if (statistics != null) {
      statistics.close();
    }
  }
}
