"""Fills moto with a service in three zones, and prints the ID of its VPC. It needs moto's own Python.
Subnet N is 10.70.N.0/24, with a NAT gateway, the balancer `shop` at .5, an instance at .11, and interfaces for
databases from .200. All subnets reach 10.80.0.20 through the first gateway, and the third has the main route table.
moto makes no interfaces for balancers and databases, so this program does.
usage: aws_account.py"""
import boto3

ec2, elb, rds = map(boto3.client, ["ec2", "elbv2", "rds"])
vpc = ec2.create_vpc(CidrBlock="10.70.0.0/16")["Vpc"]["VpcId"]
subnets = [ec2.create_subnet(VpcId=vpc, CidrBlock=f"10.70.{n}.0/24", AvailabilityZone=f"us-east-1{zone}")["Subnet"]["SubnetId"]
           for n, zone in enumerate("abc")]
balancer = elb.create_load_balancer(Name="shop", Subnets=subnets)["LoadBalancers"][0]["LoadBalancerArn"]
group = elb.create_target_group(Name="app", Protocol="HTTP", Port=8080, VpcId=vpc)["TargetGroups"][0]["TargetGroupArn"]
elb.create_listener(LoadBalancerArn=balancer, Protocol="HTTP", Port=80,
                    DefaultActions=[{"Type": "forward", "TargetGroupArn": group}])
elb.create_load_balancer(Name="shop-of-others", Subnets=subnets)
main_table = ec2.describe_route_tables(Filters=[{"Name": "vpc-id", "Values": [vpc]}])["RouteTables"][0]["RouteTableId"]
gateways = []
for n, subnet in enumerate(subnets):
    instance = ec2.run_instances(ImageId="ami-12345678", MinCount=1, MaxCount=1, SubnetId=subnet,
                                 PrivateIpAddress=f"10.70.{n}.11")["Instances"][0]["InstanceId"]
    elb.register_targets(TargetGroupArn=group, Targets=[{"Id": instance}])
    for last, description in [(5, "ELB " + balancer.split("loadbalancer/")[1]), (200, "RDS"), (201, "RDS"), (202, "RDS")]:
        ec2.create_network_interface(SubnetId=subnet, PrivateIpAddress=f"10.70.{n}.{last}", Description=description)
    gateways.append(ec2.create_nat_gateway(SubnetId=subnet, AllocationId=ec2.allocate_address()["AllocationId"])
                    ["NatGateway"]["NatGatewayId"])
    table = main_table
    if subnet != subnets[-1]:
        table = ec2.create_route_table(VpcId=vpc)["RouteTable"]["RouteTableId"]
        ec2.associate_route_table(RouteTableId=table, SubnetId=subnet)
    ec2.create_route(RouteTableId=table, DestinationCidrBlock="0.0.0.0/0", NatGatewayId=gateways[-1])
    ec2.create_route(RouteTableId=table, DestinationCidrBlock="10.80.0.20/32", NatGatewayId=gateways[0])

rds.create_db_subnet_group(DBSubnetGroupName="all", DBSubnetGroupDescription="all", SubnetIds=subnets)
login = {"MasterUsername": "test", "MasterUserPassword": "test" * 3, "DBSubnetGroupName": "all"}
for name, multi_az in [("orders", True), ("reports", False), ("orders-of-others", True)]:
    rds.create_db_instance(DBInstanceIdentifier=name, DBInstanceClass="db.t3.micro", Engine="postgres",
                           AllocatedStorage=20, MultiAZ=multi_az, **login)
rds.create_db_cluster(DBClusterIdentifier="carts", Engine="aurora-postgresql", **login)
for zone in "ab":
    rds.create_db_instance(DBInstanceIdentifier=f"carts-{zone}", DBClusterIdentifier="carts", Engine="aurora-postgresql",
                           DBInstanceClass="db.r5.large", AvailabilityZone=f"us-east-1{zone}")
print(vpc)
