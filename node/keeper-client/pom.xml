<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>dev.mosey</groupId>
    <artifactId>mosey</artifactId>
    <version>0.5.0</version>
    <relativePath>../../pom.xml</relativePath>
  </parent>
  <artifactId>mosey-keeper-client</artifactId>
  <name>Mosey keeper client</name>
  <description>Starts programs and accesses files as a job's user. Also builds and tests the C programs of node/keeper.</description>

  <properties>
    <!-- Many of these tests wait for a process or a lease, so they run in parallel. -->
    <test.parallel>true</test.parallel>
    <test.classes>6</test.classes>
  </properties>

  <dependencies>
    <dependency><groupId>dev.mosey</groupId><artifactId>mosey-config</artifactId></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-api</artifactId></dependency>
    <dependency><groupId>ch.qos.logback</groupId><artifactId>logback-classic</artifactId><scope>test</scope></dependency>
    <dependency><groupId>dev.mosey</groupId><artifactId>mosey-testkit</artifactId><scope>test</scope></dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <!-- Builds mosd-keeper, without which a node does not start, and the other native programs. -->
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-antrun-plugin</artifactId>
        <executions>
          <execution>
            <id>keeper</id>
            <phase>generate-resources</phase>
            <goals><goal>run</goal></goals>
            <configuration>
              <target>
                <taskdef file="${compile-c.task}"/>
                <compile-c>
                  <arg value="sh"/>
                  <arg value="${mosey.root}/node/keeper/build-if-possible"/>
                  <arg value="${project.build.directory}/native"/>
                </compile-c>
              </target>
            </configuration>
          </execution>
          <execution>
            <id>sanitized-keeper</id>
            <phase>generate-test-resources</phase>
            <goals><goal>run</goal></goals>
            <configuration>
              <skip>${skipTests}</skip>
              <target>
                <taskdef file="${compile-c.task}"/>
                <compile-c><arg line="make -s -j2 -C ../keeper OUT=../keeper-client/target/sanitized sanitized"/></compile-c>
              </target>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-surefire-plugin</artifactId>
        <configuration>
          <systemPropertyVariables>
            <mosey.keeper.path>${project.build.directory}/sanitized/mosd-keeper</mosey.keeper.path>
          </systemPropertyVariables>
        </configuration>
      </plugin>
      <plugin>
        <!-- The daemon's tests share the fixtures. The jar must exist even if no tests were compiled. -->
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-jar-plugin</artifactId>
        <executions>
          <execution>
            <id>fixtures</id>
            <goals><goal>test-jar</goal></goals>
            <configuration><skip>false</skip></configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>
